package kuborpc

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// permitsAdmin reports whether an administrator may run the command, which needs valid scopes.
func permitsAdmin(c command) bool {
	for _, scope := range c.scopesFor(Call{}) {
		if scope == route.Public || route.Permit(api.Caller{}, scope) != nil {
			return false
		}
	}
	return true
}

func TestEveryCommandHasAScope(t *testing.T) {
	for name, c := range commands {
		if !permitsAdmin(c) {
			t.Errorf("%s has the scopes %q", name, c.scopes)
		}
	}
	if permitsAdmin(command{by: Node}) {
		t.Error("a command without a scope is allowed")
	}
}

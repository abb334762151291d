package dashboard

import (
	"log/slog"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestOverviewShowsTheGateway(t *testing.T) {
	f := newFixture(t)
	if f.get("/ui/").has(`id="gateway"`) {
		t.Error("a peer without a gateway shows one")
	}
	for _, on := range []bool{false, true} {
		f.Handler = New(Config{Sessions: f, API: f.fakeAPI(), Logger: slog.New(slog.DiscardHandler),
			Gateway: &Gateway{URLs: []string{"https://gateway.example/"}, Routing: on, Trustless: on}})
		for _, scope := range []api.Scope{api.ScopeAdmin, api.ScopeRead} {
			f.caller = tokenWith(scope)
			p := f.get("/ui/")
			if !p.has("https://gateway.example/ipfs/") || p.has("https://gateway.example/routing/v1") != on || p.has("Trustless") != on {
				t.Errorf("scope %s, routing and trustless %t:\n%s", scope, on, p.Body)
			}
		}
	}
}

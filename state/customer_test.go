package state_test

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

func goldenCustomerCommands() []goldenCommand {
	founder := testMember(1)
	founder.CommandVersion = 12
	suspend := func(name, reason string, since time.Time) command {
		return state.SuspendNamespaceCommand{Name: name, Suspension: api.Suspension{Since: since, Reason: reason},
			By: api.Caller{User: "ann"}, At: epoch, RequestID: name + reason}
	}
	put := func(id, parent string, scope api.Scope) command {
		return state.PutAPITokenCommand{By: api.Caller{Token: parent}, At: epoch,
			Token: api.StoredToken{Hash: [32]byte{1}, Token: api.Token{ID: id, Namespace: "a", Parent: parent, Scopes: api.NewScopes(scope)}}}
	}
	return []goldenCommand{
		{"init-cluster", state.InitClusterCommand{ClusterID: "a cluster", Member: founder}},
		{"raise-version", state.RaiseVersionCommand{Version: 12}},
		{"create-namespace", createNamespace("a")},
		{"suspend", suspend("a", "abuse", epoch.Add(-time.Hour))},
		{"resume", suspend("a", "", epoch)},
		{"suspend-again", suspend("a", "late", epoch)},
		{"change-reason", suspend("a", "unpaid", epoch.Add(time.Hour))},
		{"resume-repeated", suspend("a", "", epoch)},
		{"update", state.PutNamespaceCommand{Name: "a", Mode: state.PutImport, At: epoch}},
		{"suspend-default", suspend("default", "unpaid", epoch)},
		{"suspend-stranger", suspend("none", "unpaid", epoch)},
		{"put-parent", put("p", "", api.ScopeToken)},
		{"put-other-parent", put("q", "", api.ScopeToken)},
		{"put-child", put("p1", "p", api.ScopeRead)},
		{"put-second-child", put("p2", "p", api.ScopeRead)},
		{"put-other-child", put("q1", "q", api.ScopeRead)},
		{"use", state.UseAPITokensCommand{IDs: []string{"p1", "q1", "none"}, At: epoch}},
		{"put-used-again", put("q1", "q", api.ScopeRead)},
		{"revoke-parent", state.RemoveAPITokenCommand{ID: "p", At: epoch}},
		{"put-child-of-revoked", put("p3", "p", api.ScopeRead)},
	}
}

func TestCustomerCommandsInOneEntry(t *testing.T) {
	p := open(t, vfs.NewMem(), "pinset")
	defer p.Close()
	var entry [][]byte
	for _, c := range goldenCustomerCommands() {
		entry = append(entry, c.command.Encode())
	}
	apply(t, p, 1, entry...)
	if a, _ := p.Namespace("a"); a.Suspension.Reason != "unpaid" || !a.Suspension.Since.Equal(epoch) {
		t.Errorf("suspension %+v", a.Suspension)
	}
	left := ""
	for token, err := range p.APITokens("a") {
		if left += " " + token.ID; err != nil || token.LastUsed.Equal(epoch) != (token.ID == "q1") {
			t.Errorf("token %+v: %v", token.Token, err)
		}
	}
	if left != " q q1" {
		t.Errorf("tokens left:%s", left)
	}
}

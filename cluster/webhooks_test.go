package cluster

import (
	"testing"
	"testing/synctest"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

func storedWebhook(namespace string) api.StoredWebhook {
	return api.StoredWebhook{Key: "key", Webhook: api.Webhook{ID: "hook", Namespace: namespace, URL: "https://app.example", Types: api.WebhookEventTypes()}}
}

// Every change is forwarded, succeeds although its first answer is lost, and is audited once.
func TestWebhookChangesAreRetried(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		owner := api.WithCaller(t.Context(), api.Caller{Namespace: "a", Token: "owner", Scopes: api.NewScopes(api.ScopeWebhook)})
		wantCode(t, "other namespace", w.cluster.PutWebhook(owner, storedWebhook("b")), api.CodeForbidden)
		wantCode(t, "without the scope", w.cluster.PutWebhook(w.as("a"), storedWebhook("a")), api.CodeForbidden)
		start := w.state.Applied()
		for _, change := range []func() error{
			func() error { return w.cluster.PutWebhook(owner, storedWebhook("a")) },
			func() error { return w.cluster.RetryWebhook(owner, "a", "hook") },
			func() error { return w.cluster.RemoveWebhook(owner, "a", "hook") },
		} {
			w.lose = 1
			w.setLeader(testPeer(1))
			wantCode(t, "change", change(), "")
		}
		if got := w.audit(api.AuditQuery{After: start}); len(got) != 3 || got[0] != "webhook_create a owner" || w.forwarded != 3 {
			t.Errorf("%d were forwarded; audit log %q", w.forwarded, got)
		}
	})
}

// While a member is of an earlier release, neither a webhook nor its scope reaches the log.
func TestWebhooksNeedTheirVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2, nil)
		w.propose(state.PutMemberCommand{Member: api.Member{ID: testPeer(1), CommandVersion: api.EventsSince - 1}}.Encode())
		w.cluster.agreement.RaiseVersion(t.Context())
		token := storedToken("plain", defaultNS)
		wantCode(t, "token without the scope", w.cluster.PutAPIToken(t.Context(), token), "")
		index := w.state.Applied()
		token.ID, token.Scopes = "new", api.NewScopes(api.ScopeRead, api.ScopeWebhook)
		wantCode(t, "token with the scope", w.cluster.PutAPIToken(t.Context(), token), api.CodeUnsupported)
		wantCode(t, "webhook", w.cluster.PutWebhook(t.Context(), storedWebhook(defaultNS)), api.CodeUnsupported)
		if w.state.Applied() != index {
			t.Error("a refused request reached the log")
		}
	})
}

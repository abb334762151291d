package cluster

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// holding stores a token that lasts a day, and returns the context of its holder.
func (w *tenantWorld) holding(by context.Context, id, namespace string, scopes ...api.Scope) (context.Context, error) {
	token := storedToken(id, namespace)
	token.Scopes, token.ExpiresAt = api.NewScopes(scopes...), time.Now().Truncate(24*time.Hour).Add(24*time.Hour)
	return api.WithCaller(by, api.Caller{Namespace: namespace, Token: id, Scopes: token.Scopes}), w.cluster.PutAPIToken(by, token)
}

func TestLeaderGrantsNoMoreRights(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		c := w.cluster
		create := func(want api.Code, by context.Context, id, namespace string, scopes ...api.Scope) context.Context {
			t.Helper()
			holder, err := w.holding(by, id, namespace, scopes...)
			wantCode(t, id, err, want)
			return holder
		}
		owner := create("", t.Context(), "owner", "a", api.ScopeToken, api.ScopeAdd)
		child := create("", owner, "child", "a", api.ScopeAdd)
		create(api.CodeForbidden, owner, "wider", "a", api.ScopeAdd, api.ScopeUnpin)
		create(api.CodeForbidden, owner, "manager", "a", api.ScopeToken)
		create(api.CodeForbidden, owner, "foreign", "b", api.ScopeAdd)
		create(api.CodeForbidden, child, "grandchild", "a", api.ScopeAdd)
		wantCode(t, "no expiry", c.PutAPIToken(owner, storedToken("lasting", "a")), api.CodeForbidden)

		create("", t.Context(), "wider", "a", api.ScopeUnpin)
		create("", t.Context(), "weaker", "a", api.ScopeAdd)
		create("", t.Context(), "foreign", "b", api.ScopeAdd)
		wantCode(t, "lasting", c.PutAPIToken(t.Context(), storedToken("lasting", "a")), "")
		wantCode(t, "revocation without the scope", c.RemoveAPIToken(child, "weaker"), api.CodeForbidden)
		for id, want := range map[string]api.Code{"wider": api.CodeForbidden, "lasting": api.CodeForbidden, "foreign": api.CodeNotFound, "weaker": ""} {
			wantCode(t, "revocation of "+id, c.RemoveAPIToken(owner, id), want)
		}
		wantCode(t, "own revocation", c.RemoveAPIToken(owner, "owner"), "")
		create(api.CodeForbidden, owner, "late", "a", api.ScopeAdd)
		if w.hasToken("child") {
			t.Error("a token outlived its parent")
		}
	})
}

func TestDelegatedTokensAreBounded(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		for _, namespace := range []string{"a", "b"} {
			owner, err := w.holding(t.Context(), namespace, namespace, api.ScopeToken, api.ScopeAdd)
			wantCode(t, "owner", err, "")
			var creating sync.WaitGroup
			for i := range api.MaxDelegatedTokens + 20 {
				creating.Go(func() {
					if _, err := w.holding(owner, fmt.Sprint(namespace, i), namespace, api.ScopeAdd); err != nil && api.CodeOf(err) != api.CodeOverQuota {
						t.Error(err)
					}
				})
			}
			creating.Wait()
			if count, err := w.state.CountAPITokens(namespace); count != 1+api.MaxDelegatedTokens {
				t.Errorf("%s has %d tokens: %v", namespace, count, err)
			}
		}
	})
}

func TestTokenUseIsWrittenOncePerHour(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		stale := storedToken("one", "a") // as on a peer that lags
		wantCode(t, "token", w.cluster.PutAPIToken(t.Context(), stale), "")
		for range 2 {
			time.Sleep(time.Hour)
			before := w.state.Applied()
			for range 10 {
				w.cluster.NoteTokenUse(stale.Token)
				wantCode(t, "report", w.cluster.reportTokenUses(t.Context()), "")
			}
			token, _, _ := w.state.APIToken("one")
			if writes := w.state.Applied() - before; writes != 1 || !token.LastUsed.Equal(time.Now().Truncate(time.Hour)) {
				t.Errorf("%d writes; last use %s", writes, token.LastUsed)
			}
		}
	})
}

func TestCustomerFeaturesNeedTheirVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2, nil)
		w.propose(state.PutMemberCommand{Member: api.Member{ID: testPeer(1), CommandVersion: api.AdministrationSince - 1}}.Encode())
		w.cluster.agreement.RaiseVersion(t.Context())
		token := storedToken("plain", defaultNS)
		wantCode(t, "plain token", w.cluster.PutAPIToken(t.Context(), token), "")
		w.cluster.NoteTokenUse(token.Token)
		wantCode(t, "its use", w.cluster.reportTokenUses(t.Context()), "")
		for _, scope := range []api.Scope{api.ScopeName, api.ScopeToken} {
			token.ID, token.Scopes = "new", api.NewScopes(scope)
			wantCode(t, string(scope), w.cluster.PutAPIToken(t.Context(), token), api.CodeUnsupported)
		}
		suspended := api.Namespace{Name: "a", Suspension: api.Suspension{Reason: "unpaid"}}
		wantCode(t, "suspension", w.cluster.ImportNamespace(t.Context(), suspended, nil), api.CodeUnsupported)
	})
}

func TestTokensShareTheUnpinLimitOfTheirParent(t *testing.T) {
	tenants(t, 1, func(c *Config) { c.Unpins.Free = 2 }, func(t *testing.T, w *tenantWorld) {
		w.update("a", api.NamespaceChange{UnpinGuard: new(true)})
		w.pinMany(w.as("a"), 0, 40)
		owner, err := w.holding(t.Context(), "owner", "a", api.ScopeToken, api.ScopeUnpin)
		wantCode(t, "owner", err, "")
		for i, want := range []int{10, 0} {
			child, err := w.holding(owner, fmt.Sprint(i), "a", api.ScopeUnpin)
			wantCode(t, "child", err, "")
			if gone, refusal := w.unpinSome(child, 10*i, 40, ""); gone != want {
				t.Errorf("token %d unpinned %d, then %v", i, gone, refusal)
			}
		}
	})
}

package cluster

import (
	"context"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/rpc"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Both are found by type assertions.
var (
	_ TenancyRemote = (*rpc.Client)(nil)
	_ rpc.Tenancy   = Leader{}
)

// Manage acts as a leader that hands over to the peer under test.
func (r remote) Manage(ctx context.Context, _ peer.ID, req api.ManageRequest) (api.ManageResult, error) {
	r.world.setLeader(testPeer(0))
	r.world.forwarded++
	return r.world.cluster.AsLeader().Manage(context.WithoutCancel(ctx), req)
}

func storedToken(id, namespace string) api.StoredToken {
	return api.StoredToken{Token: api.Token{ID: id, Namespace: namespace, Scopes: api.NewScopes(api.ScopeAdd)}, Hash: [32]byte{1}}
}

func (w *tenantWorld) hasToken(id string) bool {
	w.t.Helper()
	_, exists, err := w.state.APIToken(id)
	if err != nil {
		w.t.Fatal(err)
	}
	return exists
}

// Every operation is forwarded, succeeds although its first answer is lost, and is audited once.
func TestManagementIsRetried(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		c, admin := w.cluster, api.WithCaller(t.Context(), api.Caller{Token: "root", Scopes: api.NewScopes(api.ScopeAdmin)})
		upload := storedToken("url", "c")
		upload.Upload = &api.UploadGrant{MaxBytes: 1}
		browser := api.WithCaller(t.Context(), api.Caller{Namespace: "c", Token: "url", Scopes: upload.Scopes})
		stored := func(namespace api.Namespace, err error) error {
			if err == nil && (namespace.Name != "c" || namespace.Quota.MaxPins != 5) {
				t.Errorf("namespace %+v", namespace)
			}
			return err
		}
		start := w.state.Applied()
		var want []string
		for _, step := range []struct {
			record string
			run    func() error
		}{
			{"namespace_create c root", func() error {
				return stored(c.CreateNamespace(admin, "c", api.NamespaceChange{MaxPins: addressOf(uint64(5))}))
			}},
			{"namespace_update c root", func() error {
				return stored(c.UpdateNamespace(admin, "c", api.NamespaceChange{UnpinGuard: addressOf(true)}))
			}},
			{"token_create c root", func() error { return c.PutAPIToken(admin, storedToken("one", "c")) }},
			{"token_revoke c root", func() error { return c.RemoveAPIToken(admin, "one") }},
			{"upload_url_create c of-c", func() error { return c.PutAPIToken(w.as("c"), upload) }},
			{"upload_url_use c url", func() error { return c.RemoveAPIToken(browser, "url") }},
			{"gc default root", func() error { return c.RecordAudit(admin, "gc", "all peers") }},
			{"namespace_remove c root", func() error { return c.RemoveNamespace(admin, "c", false) }},
		} {
			w.lose = 1
			w.setLeader(testPeer(1))
			wantCode(t, step.record, step.run(), "")
			want = append(want, step.record)
		}
		if got := w.audit(api.AuditQuery{After: start}); !slices.Equal(got, want) || w.forwarded != len(want) {
			t.Errorf("%d were forwarded; audit log %q", w.forwarded, got)
		}
		wantCode(t, "upload URL used twice", c.RemoveAPIToken(browser, "url"), api.CodeNotFound)
	})
}

func TestManagementRefusals(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		c, ctx := w.cluster, t.Context()
		wantCode(t, "token", c.PutAPIToken(ctx, storedToken("of-b", "b")), "")
		w.pin("b", 1, api.PinOptions{})
		create := func(ctx context.Context, name string) error {
			_, err := c.CreateNamespace(ctx, name, api.NamespaceChange{})
			return err
		}
		_, raise := c.UpdateNamespace(w.as("a"), "a", api.NamespaceChange{})
		_, unknown := c.UpdateNamespace(ctx, "c", api.NamespaceChange{})
		foreign, wide := storedToken("url", "b"), storedToken("wide", "a")
		foreign.Upload, wide.Scopes = &api.UploadGrant{}, api.NewScopes(api.ScopeAdmin)
		start := len(w.audit(api.AuditQuery{}))
		for code, errs := range map[api.Code][]error{
			api.CodeInvalid: {create(ctx, "Bad Name"), create(ctx, defaultNS), c.RemoveNamespace(ctx, defaultNS, true),
				c.PutAPIToken(ctx, wide), c.PutAPIToken(ctx, api.StoredToken{}), c.RecordAudit(ctx, "", "")},
			api.CodeConflict: {create(ctx, "a"), c.RemoveNamespace(ctx, "b", false)},
			api.CodeNotFound: {unknown, c.RemoveNamespace(ctx, "c", true), c.PutAPIToken(ctx, storedToken("x", "c")), c.RemoveAPIToken(w.as("a"), "of-b")},
			api.CodeForbidden: {create(w.as("a"), "c"), raise, c.RemoveNamespace(w.as("a"), "b", true),
				c.PutAPIToken(w.as("a"), storedToken("x", "a")), c.PutAPIToken(w.as("a"), foreign)},
		} {
			for _, err := range errs {
				wantCode(t, "refusal", err, code)
			}
		}
		if got := w.audit(api.AuditQuery{}); len(got) != start {
			t.Errorf("refused requests changed something: %q", got[start:])
		}
	})
}

func TestUploadURLsAreLimited(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		url := func(namespace, id string) api.StoredToken {
			token := storedToken(namespace+id, namespace)
			token.Upload = &api.UploadGrant{}
			return token
		}
		create := func(namespace, id string) error { return w.cluster.PutAPIToken(w.as(namespace), url(namespace, id)) }
		for n := range api.MaxUploadURLs - 1 {
			_, err := w.cluster.agreement.Propose(t.Context(), state.PutAPITokenCommand{Token: url("a", strconv.Itoa(n))})
			wantCode(t, "below the limit", err, "")
		}
		w.putLink("link", "") // links have their own limit
		wantCode(t, "the last one", create("a", "last"), "")
		wantCode(t, "its retry", create("a", "last"), "")
		wantCode(t, "one more", create("a", "more"), api.CodeOverQuota)
		wantCode(t, "another namespace", create("b", "first"), "")
		wantCode(t, "removal", w.cluster.RemoveAPIToken(w.as("a"), "a0"), "")
		wantCode(t, "after a removal", create("a", "more"), "")
		wantCode(t, "an API token", w.cluster.PutAPIToken(t.Context(), storedToken("token", "a")), "")
	})
}

func TestForcedRemovalOfANamespace(t *testing.T) {
	tenants(t, 2, func(c *Config) { c.Unpins.Free = 1 }, func(t *testing.T, w *tenantWorld) {
		w.update("a", api.NamespaceChange{UnpinGuard: addressOf(true)})
		wantCode(t, "token", w.cluster.PutAPIToken(t.Context(), storedToken("of-a", "a")), "")
		w.pinMany(w.as("a"), 0, 20)
		w.write("a", api.PinRequest{Cid: testCid(1), Claim: "key", Options: api.PinOptions{Protect: true}})
		w.pin("b", 1, api.PinOptions{})
		time.Sleep(24 * time.Hour)
		wantCode(t, "removal", w.cluster.RemoveNamespace(t.Context(), "a", true), "")
		if _, exists := w.state.Namespace("a"); exists || w.hasToken("of-a") || w.state.Size() != 1 {
			t.Errorf("namespace exists: %t; %d pins are left", exists, w.state.Size())
		}
		w.claim("b", 1)
	})
}

func TestImportedNamespace(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		saved := api.Namespace{Name: "c", Created: time.Now().Add(-72 * time.Hour).UTC(), UnpinGuard: true,
			Quota: api.Quota{MaxBytes: 1, MaxPins: 2, MaxPending: 3, MaxRate: 4, MaxReplication: 5}, Usage: api.NamespaceUsage{Pins: 9}}
		day := api.DailyUsage{Day: saved.Created.Format(time.DateOnly), ByteHours: 77}
		wantCode(t, "import", w.cluster.ImportNamespace(t.Context(), saved, []api.DailyUsage{day}), "")
		got, _ := w.state.Namespace("c")
		days, err := w.state.DailyUsage("c", saved.Created, time.Now())
		if got.Quota != saved.Quota || !got.UnpinGuard || !got.Created.Equal(saved.Created) || got.Usage.Pins != 0 || !slices.Contains(days, day) {
			t.Errorf("namespace %+v, days %+v, %v", got, days, err)
		}
	})
}

func TestOldTokensAndAuditRecordsAreRemoved(t *testing.T) {
	tenants(t, 1, func(c *Config) { c.AuditRetention = 10 * time.Minute }, func(t *testing.T, w *tenantWorld) {
		brief := storedToken("brief", "a")
		brief.ExpiresAt = time.Now().Add(5 * time.Minute)
		for _, token := range []api.StoredToken{brief, storedToken("lasting", "a")} {
			wantCode(t, token.ID, w.cluster.PutAPIToken(t.Context(), token), "")
		}
		defer w.lead()()
		index := w.state.Applied()
		if time.Sleep(4 * time.Minute); w.state.Applied() != index {
			t.Error("an idle leader wrote to the log")
		}
		time.Sleep(8 * time.Minute)
		if got := w.audit(api.AuditQuery{}); w.hasToken("brief") || !w.hasToken("lasting") || !slices.Equal(got, []string{"token_expire a "}) {
			t.Errorf("audit log %q", got)
		}
	})
}

// While a member is of an earlier release, plain writes work and nothing newer reaches the log.
func TestNamespacesNeedTheirVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &tenantWorld{fetchWorld: &fetchWorld{world: newWorld(t, 2, func(c *Config) { c.AuditRetention = time.Second })}}
		w.propose(state.PutMemberCommand{Member: api.Member{ID: testPeer(1), CommandVersion: api.NamespacesSince - 1}}.Encode())
		if w.cluster.agreement.RaiseVersion(t.Context()); w.state.Version() != api.NamespacesSince-1 {
			t.Fatalf("version %d", w.state.Version())
		}
		w.pin(defaultNS, 1, api.PinOptions{})
		w.pin(defaultNS, 2, api.PinOptions{ExpireAt: time.Now().Add(time.Minute)})
		index := w.state.Applied()
		_, create := w.cluster.CreateNamespace(t.Context(), "a", api.NamespaceChange{})
		_, keyed := w.cluster.Pin(t.Context(), api.PinRequest{Cid: testCid(1), Claim: "key"})
		_, after := w.cluster.Unpin(t.Context(), api.UnpinRequest{Cid: testCid(1), After: &api.ClaimID{Cid: testCid(2)}})
		_, bulk := w.cluster.BulkChunk(t.Context(), []api.BulkLine{{Cid: testCid(1), Import: &api.Import{Claim: &api.Claim{}}}})
		for _, err := range []error{create, keyed, after, bulk, w.tryPin("a", 1, api.PinOptions{}), w.cluster.RecordAudit(t.Context(), "gc", "")} {
			wantCode(t, "new feature", err, api.CodeUnsupported)
		}
		if w.state.Applied() != index {
			t.Error("a refused request reached the log")
		}
		w.remove(defaultNS, api.UnpinRequest{Cid: testCid(1), Claim: addressOf("")})
		defer w.lead()()
		if time.Sleep(5 * time.Minute); w.state.Size() != 0 || len(w.audit(api.AuditQuery{})) > 0 {
			t.Errorf("%d pins are left; audit log %q", w.state.Size(), w.audit(api.AuditQuery{}))
		}
	})
}

// A request to a new cluster waits until its leader has raised the command version.
func TestNamespaceInANewCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, nil)
		time.AfterFunc(time.Second, func() { w.cluster.agreement.RaiseVersion(t.Context()) })
		_, err := w.cluster.CreateNamespace(t.Context(), "a", api.NamespaceChange{})
		wantCode(t, "create", err, "")
	})
}

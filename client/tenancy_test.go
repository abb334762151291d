package client_test

import (
	"errors"
	"io"
	"iter"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

func tenancyHandler(tenancy *fake.Tenancy) http.Handler {
	service := &fake.Service{}
	return restapi.New(service, service, restapi.Config{Tenancy: tenancy})
}

// first returns the first element of a listing.
func first[T any](items iter.Seq2[T, error]) (item T, err error) {
	for item, err = range items {
		break
	}
	return item, err
}

// The arguments of each method reach the peer, and its result comes back.
func TestTenancyRoundTrip(t *testing.T) {
	at := time.Date(2999, 1, 31, 12, 0, 0, 5, time.UTC)
	change := api.NamespaceChange{MaxBytes: new(uint64(1<<64 - 1)), MaxPins: new(uint64(0)), MaxPending: new(uint64(3)),
		MaxRate: new(uint32(4)), MaxReplication: new(uint32(5)), UnpinGuard: new(false)}
	acme := api.Namespace{Name: "acme", Created: at, Quota: api.Quota{MaxPins: 2}, Usage: api.NamespaceUsage{Bytes: 3}}
	asked := api.Token{Name: "a&b", Namespace: "acme", Scopes: api.NewScopes(api.ScopeRead, api.ScopeAdd), ExpiresAt: at}
	token := api.Token{ID: "3f9a", Secret: "hf_3f9a_00", Scopes: asked.Scopes, Created: at}
	report := api.UsageReport{Namespace: "acme", Days: []api.DailyUsage{{Day: "2999-01-31", ByteHours: 1<<64 - 1}}}
	query := api.AuditQuery{Namespace: "acme", Cid: cidA, Token: "3f9a", Since: at, After: 7, Limit: 9}
	record := api.AuditRecord{Index: 8, Time: at, Action: "pin", Cid: cidA}

	var got []any
	c := clientOfHandler(t, tenancyHandler(&fake.Tenancy{
		OnCreateNamespace: func(n string, s api.NamespaceChange) (api.Namespace, error) {
			got = []any{"create", n, s}
			return acme, nil
		},
		OnUpdateNamespace: func(n string, s api.NamespaceChange) (api.Namespace, error) {
			got = []any{"update", n, s}
			return acme, nil
		},
		OnRemoveNamespace: func(n string, force bool) error { got = []any{n, force}; return nil },
		OnNamespace:       func(n string) (api.Namespace, error) { got = []any{n}; return acme, nil },
		OnNamespaces:      func() ([]api.Namespace, error) { got = nil; return []api.Namespace{acme}, nil },
		OnCreateToken:     func(t api.Token) (api.Token, error) { got = []any{t}; return token, nil },
		OnTokens:          func(n string) iter.Seq2[api.Token, error] { got = []any{n}; return fake.Yields(nil, token) },
		OnRevokeToken:     func(id string) error { got = []any{id}; return nil },
		OnUsageReport:     func(n string, since time.Time) (api.UsageReport, error) { got = []any{n, since}; return report, nil },
		OnAudit: func(q api.AuditQuery) iter.Seq2[api.AuditRecord, error] {
			got = []any{q}
			return fake.Yields(nil, record)
		},
	}))
	expect := func(want any, args ...any) func(any, error) {
		return func(result any, err error) {
			t.Helper()
			if err != nil || !reflect.DeepEqual(result, want) || !reflect.DeepEqual(got, args) {
				t.Errorf("the peer got %+v, want %+v; the result is %+v, %v", got, args, result, err)
			}
		}
	}
	ctx := t.Context()
	expect(acme, "create", "acme", change)(c.CreateNamespace(ctx, "acme", change))
	expect(acme, "update", "acme", api.NamespaceChange{})(c.UpdateNamespace(ctx, "acme", api.NamespaceChange{}))
	expect(acme, "acme")(c.Namespace(ctx, "acme"))
	expect(acme)(first(c.Namespaces(ctx)))
	expect(nil, "acme", true)(nil, c.In("other").RemoveNamespace(ctx, "acme", true))
	expect(token, asked)(c.In("other").CreateToken(ctx, asked))
	expect(token, api.Token{Namespace: "other", Scopes: asked.Scopes})(c.In("other").CreateToken(ctx, api.Token{Scopes: asked.Scopes}))
	expect(token, api.AllNamespaces)(first(c.Tokens(ctx, "")))
	expect(token, "acme")(first(c.In("acme").Tokens(ctx, "")))
	expect(nil, "3f9a")(nil, c.RevokeToken(ctx, "3f9a"))
	expect(report.WithGBMonths(), "acme", at)(c.In("acme").UsageReport(ctx, "", at))
	expect(report.WithGBMonths(), "acme", time.Time{})(first(c.UsageReports(ctx, time.Time{})))
	expect(record, query)(first(c.Audit(ctx, query)))
}

// A request that creates a token or a namespace is repeated only if it certainly had no effect.
func TestCreationsAreNotRepeated(t *testing.T) {
	for _, tt := range []struct {
		name     string
		failure  error // nil: the connection is cut
		attempts int32
		want     error
	}{
		{"unknown outcome", api.Errorf(api.CodeUnknownOutcome, "leadership lost"), 1, api.ErrUnknownOutcome},
		{"lost response", nil, 1, api.ErrUnknownOutcome},
		{"no leader", api.Errorf(api.CodeNoLeader, "no leader"), 2, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var attempts atomic.Int32
			attempt := func() error {
				if attempts.Add(1) > 1 {
					return nil
				}
				if tt.failure == nil {
					panic(http.ErrAbortHandler)
				}
				return tt.failure
			}
			server := httptest.NewServer(tenancyHandler(&fake.Tenancy{
				OnCreateToken:     func(api.Token) (api.Token, error) { return api.Token{}, attempt() },
				OnCreateNamespace: func(string, api.NamespaceChange) (api.Namespace, error) { return api.Namespace{}, attempt() },
			}))
			defer server.Close()
			c, err := client.New(client.Config{Addrs: []string{server.URL, server.URL}})
			if err != nil {
				t.Fatal(err)
			}
			_, err = c.CreateToken(t.Context(), api.Token{Namespace: "acme", Scopes: api.NewScopes(api.ScopeRead)})
			if n := attempts.Swap(0); n != tt.attempts || !errors.Is(err, tt.want) {
				t.Errorf("token: %d attempts, %v", n, err)
			}
			_, err = c.CreateNamespace(t.Context(), "acme", api.NamespaceChange{})
			if n := attempts.Load(); n != tt.attempts || !errors.Is(err, tt.want) {
				t.Errorf("namespace: %d attempts, %v", n, err)
			}
		})
	}
}

// inEachWay makes a request of each kind and returns the errors.
func inEachWay(t *testing.T, c *client.Client) map[string]error {
	ctx, errs := t.Context(), map[string]error{}
	_, errs["pin"] = c.Pin(ctx, cidA, api.PinOptions{})
	_, errs["unpin"] = c.Unpin(ctx, cidA)
	_, errs["status"] = c.Reading(api.ReadPoint{Consistent: true}).Status(ctx, cidA, false)
	_, errs["list"] = first(c.Allocations(ctx, api.PinFilter{}))
	_, errs["bulk"] = first(c.Bulk(ctx, slices.Values([]api.BulkLine{{Cid: cidA}}), ""))
	errs["add"] = c.Add(ctx, strings.NewReader(""), "multipart/form-data; boundary=x", api.NewAddParams(), nil)
	_, errs["id"] = c.ID(ctx)
	return errs
}

func TestNamespaceIsSentWithEveryRequest(t *testing.T) {
	peer := tenancyHandler(&fake.Tenancy{})
	c := clientOfHandler(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/capabilities" {
			peer.ServeHTTP(w, r)
			return
		}
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, `{"message":"`+strings.Join(r.URL.Query()["namespace"], ",")+`"}`)
	}))
	for way, err := range inEachWay(t, c.In("acme")) {
		if err == nil || err.Error() != "acme" {
			t.Errorf("%s: %v", way, err)
		}
	}
	if _, err := first(c.In("acme").Allocations(t.Context(), api.PinFilter{Namespace: "other"})); err == nil || err.Error() != "other" {
		t.Errorf("the namespace of a filter: %v", err)
	}
}

func TestPeersWithoutNamespacesGetNoRequest(t *testing.T) {
	for name, peer := range map[string]*versionedPeer{
		"first release":  {},
		"second release": {readsSize: true},
		"advertised": {capabilities: `{"routes":[{"method":"POST","path":"/pins/{cid}"},{"method":"DELETE","path":"/pins/{cid}"},
			{"method":"GET","path":"/pins/{cid}"},{"method":"GET","path":"/allocations"},{"method":"GET","path":"/id"},
			{"method":"POST","path":"/pins"},{"method":"POST","path":"/add"}]}`},
	} {
		c := clientOfHandler(t, peer)
		errs := inEachWay(t, c.In("acme"))
		errs["revoke"] = c.RevokeToken(t.Context(), "3f9a") // not_found would suggest that the token is gone
		for way, err := range errs {
			if api.CodeOf(err) != api.CodeUnsupported {
				t.Errorf("%s, %s: %v", name, way, err)
			}
		}
		for _, request := range peer.seen() {
			if request != "GET /capabilities" && request != "GET /allocations" { // the probes
				t.Errorf("%s got %s", name, request)
			}
		}
		if _, err := c.In(api.DefaultNamespace).Pin(t.Context(), cidA, api.PinOptions{}); err != nil {
			t.Errorf("%s, the default namespace: %v", name, err)
		}
		if err := c.In("acme").Health(t.Context()); err != nil {
			t.Errorf("%s, a probe: %v", name, err)
		}
	}
}

func TestInvalidNamesAreNotSent(t *testing.T) {
	peer := &versionedPeer{}
	c := clientOfHandler(t, peer)
	_, configErr := client.New(client.Config{Namespace: "Acme"})
	_, usageErr := c.UsageReport(t.Context(), "", time.Time{})
	_, createErr := c.CreateNamespace(t.Context(), "../pins", api.NamespaceChange{})
	_, auditErr := first(c.Audit(t.Context(), api.AuditQuery{Token: "hf_3f9a_00"}))
	for i, err := range []error{configErr, usageErr, createErr, auditErr, c.RemoveNamespace(t.Context(), "", true), c.RevokeToken(t.Context(), "hf_3f9a_00")} {
		if !errors.Is(err, api.ErrInvalid) {
			t.Errorf("case %d: %v", i, err)
		}
	}
	if seen := peer.seen(); len(seen) > 0 {
		t.Errorf("sent %v", seen)
	}
}

func TestResultsKeepTheirNamespace(t *testing.T) {
	pin := api.Pin{Cid: cidA, Namespace: "acme"}
	service := &fake.Service{OnAllocations: yieldPins(nil, pin), OnStatusAll: yieldStatus(nil, pin.GlobalInfo())}
	service.OnSizes = func(api.PinFilter) iter.Seq2[api.SizedPin, error] { return fake.Yields(nil, api.SizedPin{Pin: pin}) }
	c := clientOfHandler(t, restapi.New(service, service, restapi.Config{Tenancy: &fake.Tenancy{}})).In(api.AllNamespaces)
	if got, err := first(c.Allocations(t.Context(), api.PinFilter{})); got.Namespace != "acme" {
		t.Errorf("pin: %+v, %v", got, err)
	}
	if got, err := first(c.Sizes(t.Context(), api.PinFilter{})); got.Namespace != "acme" {
		t.Errorf("sized pin: %+v, %v", got, err)
	}
	if got, err := first(c.StatusAll(t.Context(), api.StatusQuery{})); got.Namespace != "acme" {
		t.Errorf("status: %+v, %v", got, err)
	}
}

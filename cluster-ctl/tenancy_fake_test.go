package main

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// fakeTenancy keeps namespaces and tokens in memory. A namespace whose name starts with "busy" has
// pins. Token number N has the secret hf_N_secret.
type fakeTenancy struct {
	mu         sync.Mutex
	namespaces map[string]api.Namespace
	tokens     []api.Token
	issued     int
}

func newFakeTenancy() *fakeTenancy {
	return &fakeTenancy{namespaces: map[string]api.Namespace{api.DefaultNamespace: {Name: api.DefaultNamespace}}}
}

// authenticate makes the token of a request its caller.
func (f *fakeTenancy) authenticate(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, secret, isBasic := r.BasicAuth()
		if !isBasic {
			secret = strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		}
		f.mu.Lock()
		for _, t := range f.tokens {
			if t.Secret == secret {
				r = r.WithContext(api.WithCaller(r.Context(), api.Caller{Namespace: t.Namespace, Token: t.ID, Scopes: t.Scopes}))
			}
		}
		f.mu.Unlock()
		next.ServeHTTP(w, r)
	})
}

func (f *fakeTenancy) CreateNamespace(ctx context.Context, name string, settings api.NamespaceChange) (api.Namespace, error) {
	if _, err := f.Namespace(ctx, name); err == nil {
		return api.Namespace{}, api.Errorf(api.CodeConflict, "namespace %s exists", name)
	}
	n := api.Namespace{Name: name, Created: fakeTime}
	if strings.HasPrefix(name, "busy") {
		n.Usage = api.NamespaceUsage{Pins: 3, Pending: 1, Bytes: 3 << 29}
	}
	return f.store(n, settings), nil
}

func (f *fakeTenancy) UpdateNamespace(ctx context.Context, name string, change api.NamespaceChange) (api.Namespace, error) {
	n, err := f.Namespace(ctx, name)
	if err != nil {
		return n, err
	}
	return f.store(n, change), nil
}

func (f *fakeTenancy) store(n api.Namespace, change api.NamespaceChange) api.Namespace {
	assign(&n.Quota.MaxBytes, change.MaxBytes)
	assign(&n.Quota.MaxPins, change.MaxPins)
	assign(&n.Quota.MaxPending, change.MaxPending)
	assign(&n.Quota.MaxRate, change.MaxRate)
	assign(&n.Quota.MaxReplication, change.MaxReplication)
	assign(&n.UnpinGuard, change.UnpinGuard)
	assign(&n.Erasure, change.Erasure)
	assign(&n.ErasureMinSize, change.ErasureMinSize)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.namespaces[n.Name] = n
	return n
}

func assign[T any](to, from *T) {
	if from != nil {
		*to = *from
	}
}

func (f *fakeTenancy) RemoveNamespace(ctx context.Context, name string, force bool) error {
	n, err := f.Namespace(ctx, name)
	if err != nil {
		return err
	}
	if n.Usage.Pins > 0 && !force {
		return api.Errorf(api.CodeConflict, "namespace %s has pins", name)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.namespaces, name)
	return nil
}

func (f *fakeTenancy) Namespace(_ context.Context, name string) (api.Namespace, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	n, found := f.namespaces[name]
	if !found {
		return n, api.Errorf(api.CodeNotFound, "no namespace %s", name)
	}
	return n, nil
}

func (f *fakeTenancy) Namespaces(ctx context.Context) (visible []api.Namespace, _ error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(f.namespaces)) {
		if caller := api.CallerOf(ctx); caller.May(api.ScopeAdmin) || caller.In() == name {
			visible = append(visible, f.namespaces[name])
		}
	}
	return visible, nil
}

func (f *fakeTenancy) CreateToken(_ context.Context, t api.Token) (api.Token, error) {
	if t.Name == "lost" {
		return t, api.Errorf(api.CodeUnknownOutcome, "leadership was lost")
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.issued++
	t.ID, t.Created, t.Creator = fmt.Sprint(f.issued), fakeTime, "user:ann"
	t.Secret = api.TokenPrefix + t.ID + "_secret"
	f.tokens = append(f.tokens, t)
	return t, nil
}

func (f *fakeTenancy) Tokens(_ context.Context, namespace string) iter.Seq2[api.Token, error] {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []api.Token
	for _, t := range f.tokens {
		if t.Secret = ""; namespace == api.AllNamespaces || namespace == t.Namespace {
			out = append(out, t)
		}
	}
	return fake.Yields(nil, out...)
}

func (f *fakeTenancy) RevokeToken(_ context.Context, id string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	at := slices.IndexFunc(f.tokens, func(t api.Token) bool { return t.ID == id })
	if at < 0 {
		return api.Errorf(api.CodeNotFound, "no token %s", id)
	}
	f.tokens = slices.Delete(f.tokens, at, at+1)
	return nil
}

func (f *fakeTenancy) UsageReport(ctx context.Context, name string, since time.Time) (api.UsageReport, error) {
	n, err := f.Namespace(ctx, name)
	days := []api.DailyUsage{{Day: "2020-01-30", ByteHours: 12 * n.Usage.Bytes}, {Day: "2020-01-31", ByteHours: 24 * n.Usage.Bytes}}
	days = slices.DeleteFunc(days, func(d api.DailyUsage) bool { return d.Day < since.Format(time.DateOnly) })
	return api.UsageReport{Namespace: name, Usage: n.Usage, Quota: n.Quota, Days: days}, err
}

// Audit yields one record that repeats the query, with the caller's token as its detail.
func (f *fakeTenancy) Audit(ctx context.Context, q api.AuditQuery) iter.Seq2[api.AuditRecord, error] {
	return fake.Yields(nil, api.AuditRecord{Index: q.After + uint64(q.Limit), Time: q.Since, Action: "pin", Namespace: q.Namespace, Cid: q.Cid,
		Token: q.Token, Detail: api.CallerOf(ctx).Principal()})
}

package mirror

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/ipnskey"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// fakeNames holds owned names by IPNS name. Until upgrade is called, the cluster is too old for them.
type fakeNames struct {
	mu    sync.Mutex
	names map[string]api.OwnedName
	keys  map[string]crypto.PrivKey
}

// upgrade also removes all names, as a restore into a new cluster does.
func (f *fakeNames) upgrade() {
	defer f.lock()()
	f.names, f.keys = map[string]api.OwnedName{}, map[string]crypto.PrivKey{}
}

func (f *fakeNames) lock() (unlock func()) {
	f.mu.Lock()
	return f.mu.Unlock
}

func (f *fakeNames) add(key crypto.PrivKey, name api.OwnedName) (_ api.OwnedName, err error) {
	defer f.lock()()
	if f.names == nil {
		return name, api.Errorf(api.CodeUnsupported, "the command version is too low")
	}
	name.Name, err = ipnskey.Name(key)
	f.names[name.Name], f.keys[name.Name] = name, key
	return name, err
}

func (f *fakeNames) Create(_ context.Context, label string) (api.OwnedName, error) {
	key, _, _ := crypto.GenerateKeyPair(crypto.Ed25519, 0)
	return f.add(key, api.OwnedName{Label: label, Manager: Manager})
}

func (f *fakeNames) Import(_ context.Context, r api.NameImport) (api.OwnedName, error) {
	key, _ := crypto.UnmarshalPrivateKey(r.Key)
	return f.add(key, api.OwnedName{Label: r.Label, Manager: Manager, Sequence: r.MinSequence})
}

func (f *fakeNames) Get(_ context.Context, name string) (api.OwnedName, error) {
	defer f.lock()()
	if f.keys[name] == nil {
		return api.OwnedName{}, api.ErrNotFound
	}
	return f.names[name], nil
}

func (f *fakeNames) List(context.Context) ([]api.OwnedName, error) {
	defer f.lock()()
	return slices.Collect(maps.Values(f.names)), nil
}

func (f *fakeNames) Publish(_ context.Context, r api.NamePublish) (api.OwnedName, error) {
	defer f.lock()()
	name := f.names[r.Label]
	if name.Manager != Manager || r.Previous != cmp.Or(name.Path, api.NoPath) {
		return name, api.ErrConflict
	}
	name.Path, name.Sequence, name.LifetimeSeconds = r.Path, name.Sequence+1, int64(r.Lifetime.Seconds())
	f.names[r.Label] = name
	return name, nil
}

func (f *fakeNames) Remove(_ context.Context, name string) error {
	defer f.lock()()
	delete(f.names, name)
	delete(f.keys, name)
	return nil
}

func (f *fakeNames) PrivateKey(_ context.Context, name string) (crypto.PrivKey, error) {
	defer f.lock()()
	return f.keys[name], nil
}

// wantOwned adds a pin, and checks that the only owned name then points to the new index.
func (w *world) wantOwned(t *testing.T, p *Publisher, name string, random bool) api.OwnedName {
	t.Helper()
	before, _, _ := p.load(api.DefaultNamespace)
	_, _ = w.Pin(t.Context(), api.PinRequest{Cid: api.NewCid(w.content(100))})
	w.pass(time.Minute + tick/3)
	got, _, _ := p.load(api.DefaultNamespace)
	names, _ := w.owned.List(t.Context())
	if got.Name != name || got.RandomKey != random || got.LastError != "" || got.Root == before.Root ||
		len(names) != 1 || names[0].Name != name || names[0].Path != targetOf(got).Path {
		t.Fatalf("%+v has the names %+v, want %s", got, names, name)
	}
	if alerts := p.Conditions(); (len(alerts) == 0) != random {
		t.Errorf("the key is random: %t; alerts: %+v", random, alerts)
	}
	return names[0]
}

func TestDerivedKeyStaysUntilItIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx := newWorld(), caller.Self(t.Context())
		p, stop := w.lead(t)
		defer stop()
		derived, _ := p.Publish(ctx)
		if _, err := p.Rekey(ctx); api.CodeOf(err) != api.CodeUnsupported {
			t.Errorf("a new key before the upgrade: %v", err)
		}
		w.wantPublished(t)
		w.owned.upgrade()
		name := w.wantOwned(t, p, derived.Name, false)
		last := w.record
		if w.pass(2 * renewInterval); name.Sequence <= last.Sequence || !w.record.Expires.Equal(last.Expires) {
			t.Errorf("%+v follows %+v, and the publisher has since signed %+v", name, last, w.record)
		}
		_ = p.Unpublish(ctx)
		_, _ = p.Publish(ctx)
		w.wantOwned(t, p, derived.Name, false)

		moved, err := p.Rekey(ctx)
		if err != nil || moved.Name == derived.Name || !moved.Root.Defined() {
			t.Fatalf("%+v, %v", moved, err)
		}
		w.wantOwned(t, p, moved.Name, true)
		derived.Sequence = moved.Sequence + 1
		if got := Kind.Restore(moved, derived); got.Name != moved.Name || !got.RandomKey {
			t.Errorf("an import brought the derived key back: %+v", got)
		}
	})
}

func TestRestoredPublicationWaitsForItsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx := newWorld(), caller.Self(t.Context())
		w.owned.upgrade()
		p, stop := w.lead(t)
		defer stop()
		first, _ := p.Publish(ctx)
		w.wantOwned(t, p, first.Name, true)
		key, _ := w.owned.PrivateKey(ctx, first.Name)

		w.owned.upgrade()
		w.pass(time.Minute)
		if got, _ := p.Publish(ctx); got.Name != first.Name || !strings.Contains(got.LastError, "name import") || w.signed != nil {
			t.Errorf("without its key: %+v", got)
		}
		_, _ = w.owned.add(key, api.OwnedName{Label: "restored"})
		w.wantOwned(t, p, first.Name, true)
	})
}

func TestNameFromBeforeTheUpgradeReturns(t *testing.T) {
	claim := Kind.ClaimID(api.DefaultNamespace, recordName)
	unpinned := api.AuditRecord{Action: "unpin", Cid: claim.Cid, Detail: claim.Key}
	put, removed := api.AuditRecord{Action: "publication_put"}, api.AuditRecord{Action: "publication_remove"}
	for name, test := range map[string]struct {
		audit   []api.AuditRecord
		derived bool
	}{
		"ended by the old release":      {[]api.AuditRecord{unpinned, {Action: "pin"}}, true},
		"ended at a held version":       {[]api.AuditRecord{put, unpinned, removed}, true},
		"never published":               {nil, false},
		"a pin of the record's CID":     {[]api.AuditRecord{{Action: "unpin", Cid: claim.Cid}}, false},
		"ended after the upgrade":       {[]api.AuditRecord{unpinned, {Action: "migrate", Cid: claim.Cid, Detail: claim.Key}, removed}, false},
		"its key was removed since":     {[]api.AuditRecord{unpinned, put, removed}, false},
		"ended in an earlier namespace": {[]api.AuditRecord{unpinned, {Action: "namespace_remove"}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld()
				w.audit = test.audit
				w.owned.upgrade()
				p, stop := w.lead(t)
				defer stop()
				_, derived, _ := p.key(api.DefaultNamespace)
				got, err := p.Publish(caller.Self(t.Context()))
				if err != nil || (got.Name == derived) != test.derived {
					t.Fatalf("%+v, %v; the derived name is %s", got, err, derived)
				}
				w.wantOwned(t, p, got.Name, !test.derived)
			})
		})
	}
}

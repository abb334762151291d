package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

func (w *tenantWorld) keepTrash(namespace string, retention time.Duration) {
	w.t.Helper()
	w.update(namespace, api.NamespaceChange{TrashSeconds: new(uint64(retention / time.Second))})
}

// holdersSay makes the two peers report these statuses for every pin.
func (w *world) holdersSay(first, second api.PinInfoShort) {
	w.tracker.statusOf = func(api.Cid) (api.PinInfoShort, bool) { return first, true }
	w.others[testPeer(1)].statusOf = func(api.Cid) (api.PinInfoShort, bool) { return second, true }
}

// unpinDuringOutage unpins while the second peer does not answer.
func (w *tenantWorld) unpinDuringOutage(namespace string, i int) {
	w.t.Helper()
	w.others[testPeer(1)].silent.Store(true)
	defer w.others[testPeer(1)].silent.Store(false)
	w.unpin(namespace, i)
}

func (w *tenantWorld) restoreAll(namespace string) {
	w.t.Helper()
	if result, err := w.cluster.restoreTrash(w.as(namespace), api.TrashSelection{All: true}); err != nil || result.Failed > 0 {
		w.t.Fatalf("restored %+v: %v", result, err)
	}
}

// importEntry imports an entry for CID 1 that was unpinned some time ago, and is kept for a day from then.
func (w *tenantWorld) importEntry(claim api.Claim, ago time.Duration) {
	w.t.Helper()
	at := time.Now().Add(-ago)
	claim.ID.Cid, claim.Created = testCid(1), at
	entry := trash.Hide(claim, at, at.Add(24*time.Hour), "")
	line := api.BulkLine{Cid: testCid(1), Options: entry.Options, Import: &api.Import{Claim: &entry}}
	if result := oneChunk(w.t, w.cluster, []api.BulkLine{line})[0]; result.Err != nil {
		w.t.Fatal(result.Err)
	}
}

// INV-TRASH: only a pin that is known never to have been complete skips the trash.
func TestDoubtfulUnpinsGoToTheTrash(t *testing.T) {
	failed := func(reason api.PinReason) api.PinInfoShort {
		return api.PinInfoShort{Status: api.StatusPinError, Reason: reason}
	}
	absent, down := failed(api.ReasonNoProviders), api.PinInfoShort{Status: api.StatusClusterError}
	for name, test := range map[string]struct {
		first, second api.PinInfoShort
		kept          bool // for a customer
	}{
		"one holder down":   {absent, down, true},
		"all holders down":  {down, down, true},
		"node down":         {absent, failed(api.ReasonNodeDown), true},
		"lost blocks":       {absent, failed(api.ReasonIncomplete), true},
		"stalled":           {absent, failed(api.ReasonNoProgress), true},
		"bad block":         {absent, failed(api.ReasonBadBlock), true},
		"unproven":          {absent, api.PinInfoShort{Status: api.StatusPinned, UnprovenSince: new(time.Now())}, true},
		"recounting":        {absent, api.PinInfoShort{Status: api.StatusPinned, Recounting: true}, true},
		"not found":         {absent, absent, false},
		"too large":         {absent, failed(api.ReasonTooLarge), false},
		"first fetch":       {api.PinInfoShort{Status: api.StatusPinQueued}, api.PinInfoShort{Status: api.StatusPinning, Blocks: 1}, false},
		"stored for others": {absent, api.PinInfoShort{Status: api.StatusPinned, Bytes: 2000, Shared: true}, false},
	} {
		t.Run(name, func(t *testing.T) {
			tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
				w.keepTrash("a", time.Hour)
				w.keepTrash(defaultNS, time.Hour)
				w.maxBytes("a", 1000)
				w.holdersSay(test.first, test.second)
				want := map[string]bool{"a": test.kept, "b": false, defaultNS: true}
				for i, namespace := range []string{"a", "b", defaultNS} {
					w.pin(namespace, i, named("", 2, 2))
					w.unpin(namespace, i)
					if kept := len(w.claims(trash.Of(namespace), i)) > 0; kept != want[namespace] {
						t.Errorf("in the trash of %s: %t", namespace, kept)
					}
				}
			})
		})
	}
}

// An entry of unknown size has the limits of a pending pin, and is charged once it is complete.
func TestPendingEntriesObeyTheQuota(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		defer w.lead()()
		w.keepTrash("a", time.Hour)
		w.update("a", api.NamespaceChange{MaxBytes: new(uint64(1000)), MaxPending: new(uint64(1))})
		w.pin("a", 1, named("", 2, 2))
		for _, undo := range []func(){func() { w.restoreAll("a") }, func() { w.pin("a", 1, named("", 2, 2)) }, func() {}} {
			w.unpinDuringOutage("a", 1)
			undo()
			w.wantMaxSize(1, 1000)
			wantCode(t, "a second pending pin", w.tryPin("a", 2, api.PinOptions{}), api.CodeOverQuota)
		}
		w.provide(1, 1500)
		time.Sleep(time.Minute)
		w.wantUsage("a", api.NamespaceUsage{Pending: 1})
		w.maxBytes("a", 2000)
		time.Sleep(time.Minute)
		w.wantUsage("a", api.NamespaceUsage{Bytes: 1500})
		w.wantMaxSize(1, 0)
		w.restoreAll("a")
		w.wantUsage("a", api.NamespaceUsage{Pins: 1, Bytes: 1500})
	})
}

// Retired versions are restored even beyond max-pins, and must not take the places that unpinned entries have kept.
func TestRestoreBesideRetiredVersions(t *testing.T) {
	const unpinned, retired = 8, 8
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.keepTrash("a", time.Hour)
		w.update("a", api.NamespaceChange{MaxPins: new(uint64(unpinned))})
		for i := range unpinned + retired {
			time.Sleep(time.Second)
			at := time.Now()
			claim := api.Claim{Namespace: "a", ID: api.ClaimID{Cid: testCid(i)}, Created: at, Bytes: 10}
			entry := trash.Hide(claim, at, at.Add(time.Hour), "")
			if i%2 == 0 {
				entry = trash.Retire(claim, at, at.Add(time.Hour))
			}
			line := api.BulkLine{Cid: testCid(i), Options: entry.Options, Import: &api.Import{Claim: &entry}}
			if result := oneChunk(t, w.cluster, []api.BulkLine{line})[0]; result.Err != nil {
				t.Fatal(result.Err)
			}
		}
		w.restoreAll("a")
		if namespace, _ := w.state.Namespace("a"); namespace.Usage.Pins != unpinned+retired {
			t.Errorf("%d pins were restored, want %d", namespace.Usage.Pins, unpinned+retired)
		}
	})
}

func TestPendingEntriesExpire(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		defer w.lead()()
		w.keepTrash("a", time.Minute)
		w.pin("a", 1, named("", 2, 2))
		w.unpinDuringOutage("a", 1)
		w.wantUsage("a", api.NamespaceUsage{Pending: 1})
		time.Sleep(5 * time.Minute)
		w.wantUsage("a", api.NamespaceUsage{})
	})
}

func TestTrashKeepsTheRootOfADeepenedPin(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.keepTrash("a", time.Hour)
		w.write("a", api.PinRequest{Cid: testCid(1), Options: api.PinOptions{Mode: api.ModeDirect}, Allocations: []peer.ID{testPeer(0)}, Size: 7})
		for range 2 {
			w.pin("a", 1, api.PinOptions{Mode: api.ModeRecursive})
			w.unpin("a", 1)
			w.wantUsage("a", api.NamespaceUsage{Pending: 1, Bytes: 7})
		}
	})
}

func TestImportedEntriesAreCharged(t *testing.T) {
	for restored := range uint64(2) {
		tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
			defer w.lead()()
			time.Sleep(time.Minute)
			w.importEntry(api.Claim{Namespace: "a"}, time.Hour)
			w.importEntry(api.Claim{Namespace: defaultNS, Pending: true, Limit: 1}, time.Hour)
			if restored > 0 {
				w.restoreAll("a")
			}
			w.provide(1, 500)
			time.Sleep(time.Minute)
			w.wantUsage("a", api.NamespaceUsage{Pins: restored, Bytes: 500})
			if entry := w.claim(trash.Of(defaultNS), 1); entry.Pending {
				t.Errorf("the default namespace has the entry %+v", entry)
			}
		})
	}
}

func TestTrashNeedsItsVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx, on := newWorld(t, 2, nil), t.Context(), api.NamespaceChange{TrashSeconds: new(uint64(60))}
		token, own := storedToken("purger", defaultNS), api.WithCaller(ctx, api.Caller{})
		token.Scopes = api.NewScopes(api.ScopePurge)
		for i, want := range []api.Code{api.CodeUnsupported, ""} {
			w.offerVersion(api.TrashSince - 1 + uint32(i))
			_, err := w.cluster.CreateNamespace(ctx, "a", on)
			wantCode(t, "create", err, want)
			_, err = w.cluster.UpdateNamespace(ctx, defaultNS, on)
			wantCode(t, "update", err, want)
			_, err = w.cluster.restoreTrash(own, api.TrashSelection{All: true})
			wantCode(t, "restore", err, want)
			_, err = w.cluster.purgeTrash(own, api.TrashSelection{All: true})
			wantCode(t, "purge", err, want)
			wantCode(t, "import", w.cluster.ImportNamespace(ctx, api.Namespace{Name: "b", Trash: api.Trash{RetentionSeconds: 60}}, nil), want)
			wantCode(t, "token", w.cluster.PutAPIToken(ctx, token), want)
		}
	})
}

// The first version of the trash cannot hold a pending entry.
func TestPendingEntriesNeedTheirVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &tenantWorld{fetchWorld: &fetchWorld{world: newWorld(t, 2, nil)}}
		w.offerVersion(api.TrashSince)
		_, err := w.cluster.CreateNamespace(t.Context(), "a", api.NamespaceChange{TrashSeconds: new(uint64(60))})
		wantCode(t, "create", err, "")
		w.holdersSay(api.PinInfoShort{Status: api.StatusPinning}, api.PinInfoShort{Status: api.StatusClusterError})
		w.pin("a", 1, named("", 2, 2))
		_, err = w.cluster.Unpin(w.as("a"), api.UnpinRequest{Cid: testCid(1)})
		wantCode(t, "a doubtful unpin", err, api.CodeUnsupported)
		w.remove("a", api.UnpinRequest{Cid: testCid(1), Force: true})
		w.wantUsage("a", api.NamespaceUsage{})

		w.importEntry(api.Claim{Namespace: "a"}, time.Hour)
		w.restoreAll("a")
		w.wantUsage("a", api.NamespaceUsage{Pins: 1, Pending: 1})
	})
}

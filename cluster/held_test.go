package cluster

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// nameKey has the form of the key with which an IPNS name pins its targets.
const nameKey = "name0123456789abcdef01234567"

func targetRequest(i int) api.PinRequest {
	return api.PinRequest{Cid: testCid(i), Claim: nameKey, Force: true, Options: api.PinOptions{Name: "name www", Protect: true}}
}

// release makes the writes with which a name releases an earlier target.
func (w *tenantWorld) release(i int) {
	w.t.Helper()
	req, pin := targetRequest(i), w.get(testCid(i))
	req.Options.ExpireAt, req.Annotate, req.Revision, req.Allocations = time.Now().Add(48*time.Hour), true, pin.Revision, pin.Allocations
	w.write("a", req)
}

// deploy makes the writes of 'sync --publish --keep 1' for version i, which follows version i-1.
func (w *tenantWorld) deploy(i int, size uint64) {
	w.t.Helper()
	if err := w.add("a", i, size); err != nil {
		w.t.Fatalf("deploy %d: %v", i, err)
	}
	if w.write("a", targetRequest(i)); i > 1 {
		w.release(i - 1)
		w.remove("a", api.UnpinRequest{Cid: testCid(i - 1), Claim: new("")})
	}
}

// wantPinned checks which of the first hundred CIDs the namespace a has.
func (w *tenantWorld) wantPinned(want ...int) {
	w.t.Helper()
	var got []int
	for i := 1; i <= 100; i++ {
		if len(w.claims("a", i)) > 0 {
			got = append(got, i)
		}
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the CIDs %v are pinned, want %v", got, want)
	}
}

func TestEarlierTargetsAreFreeAndBounded(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.maxBytes("a", 500)
		for i := 1; i <= 100; i++ {
			w.deploy(i, 101)
		}
		w.wantPinned(96, 97, 98, 99, 100)
		w.wantUsage("a", api.NamespaceUsage{Pins: 6, Bytes: 101})
		wantCode(t, "an upload that fills the quota", w.add("a", 1, 399), "")
		_, err := w.cluster.Pin(w.as("a"), targetRequest(99))
		wantCode(t, "publishing an earlier target without room", err, api.CodeOverQuota)
		wantCode(t, "pinning an earlier target without room", w.tryPin("a", 99, api.PinOptions{}), api.CodeOverQuota)
		w.unpin("a", 1)
		w.write("a", targetRequest(99))
		w.wantUsage("a", api.NamespaceUsage{Pins: 6, Bytes: 202})
	})
}

// Without max-bytes nothing would bound them, so they are billed. The leader finds them when a quota is set.
func TestEarlierTargetsWithoutAQuota(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		defer w.lead()()
		for i := 1; i <= 5; i++ {
			w.deploy(i, 100)
		}
		time.Sleep(2 * time.Minute)
		w.wantUsage("a", api.NamespaceUsage{Pins: 6, Bytes: 500})
		w.maxBytes("a", 250)
		time.Sleep(2 * time.Minute)
		w.wantPinned(3, 4, 5)
		w.wantUsage("a", api.NamespaceUsage{Pins: 4, Bytes: 100})
		index := w.state.Applied()
		if time.Sleep(5 * time.Minute); w.state.Applied() != index {
			t.Error("exempt targets keep the log busy")
		}
	})
}

func TestEarlierTargetsYieldTheirPins(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.update("a", api.NamespaceChange{MaxPins: new(uint64(6))})
		for i := 1; i <= 20; i++ {
			w.deploy(i, 100)
		}
		w.wantPinned(17, 18, 19, 20)
		var lines []api.BulkLine
		for i := 1; i <= 5; i++ {
			lines = append(lines, api.BulkLine{Line: i, Cid: testCid(i)})
		}
		for range w.cluster.Bulk(w.as("a"), slices.Values(lines)) {
		}
		w.wantPinned(1, 2, 3, 4, 20)
		wantCode(t, "a pin beyond the quota", w.tryPin("a", 5, api.PinOptions{}), api.CodeOverQuota)
	})
}

func TestEarlierTargetsYieldToConcurrentPins(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.update("a", api.NamespaceChange{MaxPins: new(uint64(40))})
		for i := 1; i <= 40; i++ {
			w.deploy(i, 100)
		}
		var writes sync.WaitGroup
		for i := 51; i <= 88; i++ {
			writes.Go(func() { wantCode(t, "add", w.add("a", i, 100), "") })
		}
		writes.Wait()
		w.wantUsage("a", api.NamespaceUsage{Pins: 40, Bytes: 3900})
	})
}

func TestUnfetchedEarlierTargetsYield(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.update("a", api.NamespaceChange{MaxPending: new(uint64(2))})
		w.write("a", targetRequest(1))
		for i := 2; i <= 5; i++ {
			w.write("a", targetRequest(i))
			w.release(i - 1)
		}
		w.wantPinned(4, 5)
	})
}

func requestID(i int) api.ClaimID { return api.ClaimID{Cid: testCid(i), Key: requestKey} }

// replaceRequest makes the writes with which the Pinning Service API replaces a request.
func (w *tenantWorld) replaceRequest(old, next int) error {
	w.t.Helper()
	_, err := w.cluster.Pin(w.as("a"), api.PinRequest{Cid: testCid(next), Claim: requestKey, Replaces: new(requestID(old))})
	if err == nil {
		w.remove("a", api.UnpinRequest{Cid: testCid(old), Claim: new(requestKey), After: new(requestID(next))})
	}
	return err
}

// A client that creates replacements and never retires the old request gets one pin beyond the quota.
func TestUnfinishedReplacementsAreBounded(t *testing.T) {
	for _, quota := range []api.NamespaceChange{{MaxPins: new(uint64(1))}, {MaxPending: new(uint64(1))}} {
		tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
			w.update("a", quota)
			w.write("a", api.PinRequest{Cid: testCid(1), Claim: requestKey})
			var writes sync.WaitGroup
			for i := 2; i <= 20; i++ {
				writes.Go(func() {
					_, _ = w.cluster.Pin(w.as("a"), api.PinRequest{Cid: testCid(i), Claim: requestKey, Replaces: new(requestID(1))})
				})
			}
			writes.Wait()
			w.wantUsage("a", api.NamespaceUsage{Pins: 2, Pending: 2})
		})
	}
}

// A request that a silent holder may have completed stays.
func TestSupersededRequestInDoubtStays(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.update("a", api.NamespaceChange{MaxPending: new(uint64(2))})
		w.write("a", api.PinRequest{Cid: testCid(1), Claim: requestKey, Options: factors(2, 2)})
		w.others[testPeer(1)].silent.Store(true)
		wantCode(t, "replace", w.replaceRequest(1, 2), "")
		wantCode(t, "another pin", w.tryPin("a", 3, api.PinOptions{}), api.CodeOverQuota)
		w.wantPinned(1, 2)
	})
}

func (w *tenantWorld) usage(name string) api.NamespaceUsage {
	namespace, _ := w.state.Namespace(name)
	return namespace.Usage
}

// The version that a request without content replaces is all that the customer has, so it stays charged.
func TestVersionOfAnAbsentSuccessorIsCharged(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		defer w.lead()()
		w.maxBytes("a", 150)
		w.provide(1, 100)
		w.write("a", api.PinRequest{Cid: testCid(1), Claim: requestKey, Allocations: []peer.ID{testPeer(0)}, Size: 100})
		wantCode(t, "replace", w.replaceRequest(1, 2), "")
		time.Sleep(2 * time.Minute)
		w.wantUsage("a", api.NamespaceUsage{Pins: 2, Pending: 1, Bytes: 100})
	})
}

// INV-USAGE: a pin and the entry that it has left in the trash are charged once, and the one that stays pays in full.
func TestPinAndItsEntryAreChargedOnce(t *testing.T) {
	soon := func() api.PinOptions { return api.PinOptions{ExpireAt: time.Now().Add(time.Hour)} }
	direct := api.PinRequest{Cid: testCid(1), Options: api.PinOptions{Mode: api.ModeDirect}, Force: true}
	reductions := map[string]func(*tenantWorld){
		"expiry": func(w *tenantWorld) { w.pin("a", 1, soon()) },
		"expiry twice": func(w *tenantWorld) {
			w.pin("a", 1, api.PinOptions{ExpireAt: time.Now().Add(2 * time.Hour)})
			w.pin("a", 1, soon())
		},
		"bulk expiry":            func(w *tenantWorld) { w.bulkLine(w.as("a"), api.BulkLine{Cid: testCid(1), Options: soon()}) },
		"depth":                  func(w *tenantWorld) { w.write("a", direct) },
		"trashed, then expiring": func(w *tenantWorld) { w.unpin("a", 1); w.pin("a", 1, soon()) },
		"trashed, then direct":   func(w *tenantWorld) { w.unpin("a", 1); w.write("a", direct) },
	}
	ends := map[string]func(*tenantWorld){
		"unpin": func(w *tenantWorld) { w.unpin("a", 1) },
		"restore": func(w *tenantWorld) {
			w.unpin("a", 1)
			w.restoreAll("a")
		},
		"pin again": func(w *tenantWorld) { w.pin("a", 1, api.PinOptions{}) },
		"time":      func(*tenantWorld) { time.Sleep(61 * time.Minute) },
	}
	for first, reduce := range reductions {
		for second, end := range ends {
			t.Run(first+", "+second, func(t *testing.T) {
				tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
					defer w.lead()()
					wantCharged := func(when string) {
						if got := w.usage("a").Bytes; got != 200 {
							t.Errorf("%s, %d bytes are charged, want 200", when, got)
						}
					}
					w.keepTrash("a", 24*time.Hour)
					w.maxBytes("a", 300)
					wantCode(t, "add", w.add("a", 1, 200), "")
					reduce(w)
					wantCharged("at once")
					time.Sleep(time.Second)
					if wantCharged("later"); w.claim(trash.Of("a"), 1).Bytes != 200 {
						t.Errorf("the entry has lost its size: %+v", w.claim(trash.Of("a"), 1))
					}
					end(w)
					time.Sleep(time.Second)
					wantCharged("in the end")
				})
			})
		}
	}
}

func TestPinAndItsEntryAreOnePin(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.keepTrash("a", 24*time.Hour)
		w.update("a", api.NamespaceChange{MaxPins: new(uint64(2)), MaxBytes: new(uint64(300))})
		wantCode(t, "add", w.add("a", 1, 200), "")
		w.pin("a", 1, api.PinOptions{ExpireAt: time.Now().Add(time.Hour)})
		wantCode(t, "too many bytes", w.add("a", 2, 101), api.CodeOverQuota)
		wantCode(t, "the second pin", w.add("a", 2, 50), "")
		wantCode(t, "the third pin", w.add("a", 3, 50), api.CodeOverQuota)
	})
}

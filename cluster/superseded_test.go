package cluster

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// INV-REPLACE: the stored version outlasts the requests that never got their content.
func TestSupersededRequestsGo(t *testing.T) {
	for name, quota := range map[string]api.NamespaceChange{
		"max-pending 3": {MaxPending: new(uint64(3))},
		"max-pending 1": {MaxPending: new(uint64(1))},
		"max-pins 3":    {MaxPins: new(uint64(3))},
		"max-pins 1":    {MaxPins: new(uint64(1))},
	} {
		t.Run(name, func(t *testing.T) {
			tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
				defer w.lead()()
				w.update("a", quota)
				w.provide(1, 100)
				w.write("a", api.PinRequest{Cid: testCid(1), Claim: requestKey})
				time.Sleep(time.Second)
				for i := 2; i <= 10; i++ {
					if err := w.replaceRequest(i-1, i); err != nil {
						t.Fatalf("request %d: %v", i, err)
					}
				}
				time.Sleep(time.Second)
				if usage := w.usage("a"); w.claim("a", 1).Pending || usage.Pending > 4 {
					t.Errorf("the usage is %+v, and the stored version %+v", usage, w.claim("a", 1))
				}
				w.provide(11, 200)
				wantCode(t, "stored content", w.replaceRequest(10, 11), "")
				time.Sleep(time.Minute)
				w.wantPinned(11)
			})
		})
	}
}

// INV-REPLACE: a version that waits for a slow holder is never evicted, and is free as far as the allowance goes.
func TestVersionsThatWaitForCopiesAreFree(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.maxBytes("a", 250)
		replace := func(i int) error {
			err := w.add("a", i, 100)
			if err == nil {
				w.remove("a", api.UnpinRequest{Cid: testCid(i - 1), After: &api.ClaimID{Cid: testCid(i)}, Fallback: true})
			}
			return err
		}
		wantCode(t, "first version", w.add("a", 1, 100), "")
		for i := 2; i <= 4; i++ {
			wantCode(t, "next version", replace(i), "")
		}
		wantCode(t, "a version beyond the allowance", replace(5), api.CodeOverQuota)
		w.wantPinned(1, 2, 3, 4)
		w.wantUsage("a", api.NamespaceUsage{Pins: 4, Bytes: 200})

		w.holdersSay(api.PinInfoShort{Status: api.StatusPinning}, api.PinInfoShort{Status: api.StatusPinning})
		w.unpin("a", 2)
		w.unpin("a", 3)
		wantCode(t, "filling the quota", w.add("a", 6, 150), "")
		defer w.lead()()
		time.Sleep(time.Second)
		if first := w.claim("a", 1); first.ReplacedBy.Defined() || w.usage("a").Bytes != 350 {
			t.Errorf("without its successor, the first version is %+v, and the usage %+v", first, w.usage("a"))
		}
	})
}

// Versions that wait for a slow holder have another max-pins.
func TestVersionsThatWaitForCopiesAreNotCounted(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.update("a", api.NamespaceChange{MaxPins: new(uint64(2))})
		wantCode(t, "first version", w.add("a", 1, 100), "")
		for i := 2; i <= 4; i++ {
			wantCode(t, "next version", w.add("a", i, 100), "")
			w.remove("a", api.UnpinRequest{Cid: testCid(i - 1), After: &api.ClaimID{Cid: testCid(i)}, Fallback: true})
		}
		wantCode(t, "a version beyond twice max-pins", w.add("a", 5, 100), api.CodeOverQuota)
		w.wantPinned(1, 2, 3, 4)
	})
}

// A leader that cannot commit does not know whether the quota has room, so the pin must be tried again.
func TestNoRefusalIfRoomCannotBeMade(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.maxBytes("a", 1000)
		wantCode(t, "first version", w.add("a", 1, 100), "")
		wantCode(t, "second version", w.add("a", 2, 100), "")
		w.remove("a", api.UnpinRequest{Cid: testCid(1), After: &api.ClaimID{Cid: testCid(2)}, Fallback: true})
		w.maxBytes("a", 250)
		election := func() {
			w.setLeader("")
			time.AfterFunc(time.Second, func() { w.setLeader(testPeer(0)) })
		}
		w.before = func() { w.before = election } // after the refusal, and before the exemption of the first version
		wantCode(t, "third version", w.add("a", 3, 100), "")
	})
}

// INV-REPLACE: a request that is replaced before its holders have begun may have content that they will find.
func TestSupersededRequestGoesAtOnceOnlyIfItFailed(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.write("a", api.PinRequest{Cid: testCid(1), Claim: requestKey})
		queued, failed := api.PinInfoShort{Status: api.StatusPinQueued}, api.PinInfoShort{Status: api.StatusPinError, Reason: api.ReasonNoProviders}
		w.holdersSay(queued, queued)
		wantCode(t, "first replacement", w.replaceRequest(1, 2), "")
		w.wantPinned(1, 2)
		w.holdersSay(failed, failed)
		wantCode(t, "second replacement", w.replaceRequest(2, 3), "")
		w.wantPinned(1, 3)
	})
}

package cluster

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func (w *tenantWorld) wantMaxSize(i int, want api.Bytes) {
	w.t.Helper()
	if got := w.get(testCid(i)).MaxSize; got != want {
		w.t.Errorf("pin %d has max-size %d, want %d", i, got, want)
	}
}

func TestAddsAreChargedExactly(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.maxBytes("a", 1000)
		wantCode(t, "first", w.add("a", 1, 600), "")
		wantCode(t, "too large", w.add("a", 2, 401), api.CodeOverQuota)
		wantCode(t, "exact fit", w.add("a", 3, 400), "")
		wantCode(t, "added again", w.add("a", 1, 600), "")
		wantCode(t, "pinned again", w.tryPin("a", 1, api.PinOptions{Name: "renamed"}), "")
		wantCode(t, "new pin when full", w.tryPin("a", 4, api.PinOptions{}), api.CodeOverQuota)
		w.wantUsage("a", api.NamespaceUsage{Pins: 2, Bytes: 1000})
		if w.wantMaxSize(1, 0); w.state.Size() != 2 {
			t.Error("a refused request left a pin")
		}
	})
}

// A pin by CID is limited while it is fetched, and charged and freed of its limit when it is complete.
func TestPinsAreMetered(t *testing.T) {
	tenants(t, 3, nil, func(t *testing.T, w *tenantWorld) {
		defer w.lead()()
		w.maxBytes("a", 1000)
		if got := w.pin("a", 1, api.PinOptions{}); got.Pin.MaxSize != 0 || got.Claim.Limit != 1000 {
			t.Errorf("result %+v, claim %+v", got.Pin, got.Claim)
		}
		w.pin("a", 2, api.PinOptions{MaxSize: 300})
		unlimited := w.pin("b", 3, api.PinOptions{}).Pin
		time.Sleep(time.Minute)
		w.wantMaxSize(1, 1000)
		w.wantMaxSize(2, 300)
		w.wantUsage("a", api.NamespaceUsage{Pins: 2, Pending: 2})
		for i := 1; i <= 3; i++ {
			w.provide(i, uint64(100*i))
		}
		time.Sleep(time.Second)
		w.wantMaxSize(1, 0)
		w.wantMaxSize(2, 300)
		w.wantUsage("a", api.NamespaceUsage{Pins: 2, Bytes: 300})
		w.wantUsage("b", api.NamespaceUsage{Pins: 1, Bytes: 300})
		if w.get(testCid(3)).Revision != unlimited.Revision || len(w.audit(api.AuditQuery{Cid: testCid(1)})) != 1 {
			t.Error("metering rewrote an unlimited pin, or was audited")
		}
	})
}

// Fetches stop when the namespace fills up and resume when there is room. No accepted pin is removed.
func TestLimitsFollowTheQuota(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		defer w.lead()()
		w.pin("a", 1, api.PinOptions{})
		w.maxBytes("a", 1000)
		time.Sleep(time.Second)
		w.wantMaxSize(1, 1000)
		wantCode(t, "add", w.add("a", 2, 100), "")
		time.Sleep(time.Second)
		w.wantMaxSize(1, 1000) // not worth restarting the fetch
		wantCode(t, "add", w.add("a", 3, 900), "")
		time.Sleep(time.Second)
		w.wantMaxSize(1, 1)
		w.provide(1, 950)
		w.unpin("a", 3)
		time.Sleep(time.Minute)
		w.wantMaxSize(1, 900)
		w.wantUsage("a", api.NamespaceUsage{Pins: 2, Pending: 1, Bytes: 100})
		index := w.state.Applied()
		if time.Sleep(time.Minute); w.state.Applied() != index {
			t.Error("a stopped pin keeps the log busy")
		}
		w.unpin("a", 2)
		time.Sleep(2 * time.Second)
		w.wantMaxSize(1, 0)
		w.wantUsage("a", api.NamespaceUsage{Pins: 1, Bytes: 950})
	})
}

// Content that does not fit is never reported as pinned, so nothing is lost when it is refused.
func TestPinsThatCompleteTogetherObeyTheQuota(t *testing.T) {
	for _, mode := range []api.PinMode{api.ModeRecursive, api.ModeDirect} {
		tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
			const pins = 40
			w.maxBytes("a", 1000)
			for i := range pins {
				w.provide(i, 900)
				w.pin("a", i, api.PinOptions{Mode: mode})
			}
			wantStatuses := func(want map[api.TrackerStatus]int) (pinned int) {
				t.Helper()
				got := map[api.TrackerStatus]int{}
				for i := range pins {
					info, err := w.cluster.StatusIn(t.Context(), "a", testCid(i), false)
					if err != nil {
						t.Fatal(err)
					}
					status := info.PeerMap[info.Allocations[0].String()].Status
					if got[status]++; status == api.StatusPinned {
						pinned = i
					}
				}
				if !maps.Equal(got, want) {
					t.Errorf("%s: the statuses are %v, want %v", mode, got, want)
				}
				return pinned
			}
			wantStatuses(map[api.TrackerStatus]int{api.StatusPinning: pins})
			defer w.lead()()
			time.Sleep(5 * time.Second)
			w.wantUsage("a", api.NamespaceUsage{Pins: pins, Pending: pins - 1, Bytes: 900})
			kept := wantStatuses(map[api.TrackerStatus]int{api.StatusPinned: 1, api.StatusPinError: pins - 1})
			index := w.state.Applied()
			if time.Sleep(time.Minute); w.state.Applied() != index {
				t.Error("the refused pins keep the log busy")
			}
			w.unpin("a", kept)
			time.Sleep(5 * time.Second)
			w.wantUsage("a", api.NamespaceUsage{Pins: pins - 1, Pending: pins - 2, Bytes: 900})
		})
	}
}

func TestTrashIsNoWayAroundTheQuota(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.update("a", api.NamespaceChange{MaxBytes: new(uint64(1000)), TrashSeconds: new(uint64(3600))})
		for i := range 3 {
			w.provide(i, 900)
			w.pin("a", i, api.PinOptions{})
		}
		for i := range 3 {
			w.unpin("a", i)
		}
		defer w.lead()()
		time.Sleep(5 * time.Second)
		w.wantUsage("a", api.NamespaceUsage{Pending: 2, Bytes: 900})
	})
}

// It may have been reported as pinned.
func TestPinThatCompletedBeforeTheQuotaIsKept(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.provide(1, 5000)
		w.pin("a", 1, api.PinOptions{})
		w.maxBytes("a", 1000)
		defer w.lead()()
		time.Sleep(time.Second)
		w.wantUsage("a", api.NamespaceUsage{Pins: 1, Bytes: 5000})
	})
}

// Another namespace's claim does not let a namespace exceed its quota, and the quota does not harm that claim.
func TestQuotaOfSharedContent(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.maxBytes("a", 1000)
		wantCode(t, "add", w.add("b", 1, 5000), "")
		w.provide(2, 5000)
		w.pin(defaultNS, 2, api.PinOptions{})
		wantCode(t, "size known from a claim", w.tryPin("a", 1, api.PinOptions{}), api.CodeOverQuota)
		wantCode(t, "size known from the holders", w.tryPin("a", 2, api.PinOptions{}), api.CodeOverQuota)
		wantCode(t, "own max-size", w.tryPin("b", 2, api.PinOptions{MaxSize: 10}), api.CodeInvalid)

		w.pin("a", 3, api.PinOptions{})
		w.pin("b", 3, api.PinOptions{})
		w.wantMaxSize(3, 0)
		w.provide(3, 5000)
		defer w.lead()()
		time.Sleep(time.Second)
		w.wantUsage("a", api.NamespaceUsage{Pins: 1, Pending: 1})
		w.wantUsage("b", api.NamespaceUsage{Pins: 2, Bytes: 10000})
		if got := w.audit(api.AuditQuery{Namespace: "a", Cid: testCid(3)}); !slices.Equal(got, []string{"pin a of-a"}) {
			t.Errorf("audit log %q", got)
		}
	})
}

// A claim is not charged for content above its own max-size that another claim keeps.
func TestMaxSizeOfSharedContent(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.pin("a", 1, api.PinOptions{MaxSize: 100})
		w.pin("b", 1, api.PinOptions{})
		w.provide(1, 5000)
		defer w.lead()()
		time.Sleep(time.Minute)
		w.wantUsage("a", api.NamespaceUsage{Pins: 1, Pending: 1})
		w.wantUsage("b", api.NamespaceUsage{Pins: 1, Bytes: 5000})
		w.unpin("b", 1) // these holders, like those of earlier releases, keep it for a alone
		time.Sleep(time.Second)
		w.wantUsage("a", api.NamespaceUsage{Pins: 1, Bytes: 5000})
		w.wantMaxSize(1, 0)
	})
}

func TestDirectClaims(t *testing.T) {
	const block, huge = 2 << 20, 1 << 30
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		defer w.lead()()
		direct := api.PinOptions{Mode: api.ModeDirect}
		w.maxBytes("a", 10*block)
		wantCode(t, "add", w.add("b", 1, huge), "")
		w.pin("a", 1, direct)
		w.provide(2, 100)
		w.pin("a", 2, direct)
		time.Sleep(time.Second)
		w.wantUsage("a", api.NamespaceUsage{Pins: 2, Pending: 1, Bytes: 100}) // these holders do not measure the root of a deeper pin

		// Neither the size nor the missing limit of a direct claim carries over to a recursive one.
		w.provide(2, huge)
		w.write("a", api.PinRequest{Cid: testCid(2), Claim: "deep"})
		w.wantMaxSize(2, 10*block-100)
		if got := w.pin("a", 2, api.PinOptions{}).Claim; !got.Pending || got.Limit != 10*block {
			t.Errorf("claim %+v", got)
		}
		wantCode(t, "deepened", w.tryPin("a", 1, api.PinOptions{}), api.CodeOverQuota)
	})
}

// A claim's max-size does not keep other peers from copying content that one peer already holds.
func TestMaxSizeOfAHeldClaimIsDropped(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.write(defaultNS, api.PinRequest{Cid: testCid(1), Claim: "key", Options: api.PinOptions{MaxSize: 100}})
		w.provide(1, 500)
		w.complete[testCid(1)][testPeer(0)] = true
		if err := w.cluster.Decline(t.Context(), api.DeclineRequest{Cid: testCid(1), Peer: testPeer(1), Bytes: 100}); err != nil {
			t.Fatal(err)
		}
		w.wantMaxSize(1, 0)
		w.pin("a", 1, api.PinOptions{})
		w.unpin("a", 1)
		w.wantMaxSize(1, 0)
	})
}

// A backlog in one namespace delays no other and is polled at a bounded rate, yet every claim gets its turn.
func TestMeteringIsFair(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		const backlog = 2500
		lines := make([]api.BulkLine, backlog)
		for i := range lines {
			lines[i].Cid = testCid(i)
		}
		for result := range w.cluster.Bulk(w.as("a"), slices.Values(lines)) {
			if result.Err != nil {
				t.Fatal(result.Err)
			}
		}
		w.provide(backlog, 7)
		w.pin("b", backlog, api.PinOptions{})
		for i := range 20 {
			w.provide(i, 1)
		}
		stop := w.lead()
		time.Sleep(600 * time.Millisecond)
		w.wantUsage("b", api.NamespaceUsage{Pins: 1, Bytes: 7})
		time.Sleep(time.Second)
		stop()
		w.wantUsage("a", api.NamespaceUsage{Pins: backlog, Pending: backlog - 20, Bytes: 20})
		if w.polled > 3*1024 {
			t.Errorf("three rounds polled %d pins", w.polled)
		}
	})
}

// A claim stays while its replacement exceeds the quota, even if another namespace has that content.
func TestReplacementOverQuota(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		defer w.lead()()
		w.maxBytes("a", 1000)
		wantCode(t, "add", w.add("a", 1, 100), "")
		w.pin("a", 2, api.PinOptions{})
		replace := api.UnpinRequest{Cid: testCid(1), After: &api.ClaimID{Cid: testCid(2)}}
		w.remove("a", replace)
		wantCode(t, "add", w.add("b", 2, 5000), "")
		time.Sleep(time.Minute)
		if old := w.claim("a", 1); !old.ReplacedBy.Defined() || !w.claim("a", 2).Pending {
			t.Errorf("old claim %+v, new claims %+v", old, w.claims("a", 2))
		}
	})
}

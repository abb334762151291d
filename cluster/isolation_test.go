package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The limit on the claims on a CID binds only the namespace that reached it, and only for new claims.
func TestClaimsPerCid(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		request := func(n int) api.PinRequest { return api.PinRequest{Cid: testCid(1), Claim: fmt.Sprint(n)} }
		for n := range api.MaxClaimsPerCid {
			w.write("b", request(n))
		}
		extra := request(api.MaxClaimsPerCid)
		_, err := w.cluster.Pin(w.as("b"), extra)
		wantCode(t, "one claim too many", err, api.CodeOverQuota)
		w.write("a", extra)
		w.write("b", request(0))
		w.remove("b", api.UnpinRequest{Cid: testCid(1), Claim: new("0")})
		w.write("b", extra)
	})
}

// A shallower claim neither lifts nor blocks the quota of a deeper one.
func TestQuotaBesideShallowerClaims(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		w.maxBytes("a", 1000)
		for i, mode := range []api.PinMode{api.ModeDirect, "recursive-1"} {
			w.pin(defaultNS, i, api.PinOptions{Mode: mode})
			w.pin("a", i, api.PinOptions{})
			w.wantMaxSize(i, 1000)
		}
	})
}

// A pin by CID is charged what the holders measure, whatever another namespace's upload was charged.
func TestSizeOfAnotherUploadIsNotCharged(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		defer w.lead()()
		wantCode(t, "add", w.add("b", 1, 5000), "")
		w.provide(1, 100)
		w.pin("a", 1, api.PinOptions{})
		time.Sleep(time.Second)
		w.wantUsage("a", api.NamespaceUsage{Pins: 1, Bytes: 100})
	})
}

// The limit on the claims on a CID applies neither to the default namespace nor to a restore.
func TestClaimsBeyondTheLimit(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		lines := make([]api.BulkLine, api.MaxClaimsPerCid+2)
		for n := range lines {
			w.write(defaultNS, api.PinRequest{Cid: testCid(1), Claim: fmt.Sprint(n)})
			saved := api.Claim{Namespace: "a", ID: api.ClaimID{Cid: testCid(2), Key: fmt.Sprint(n)}}
			lines[n] = api.BulkLine{Cid: testCid(2), Import: &api.Import{Claim: &saved}}
		}
		for result := range w.cluster.Bulk(t.Context(), slices.Values(lines)) {
			if result.Err != nil {
				t.Fatal(result.Err)
			}
		}
		if own, restored := len(w.claims(defaultNS, 1)), len(w.claims("a", 2)); own != len(lines) || restored != len(lines) {
			t.Errorf("%d claims in the default namespace and %d restored, want %d", own, restored, len(lines))
		}
	})
}

// answer makes a peer report one status for every CID.
func (w *tenantWorld) answer(i int, short api.PinInfoShort) {
	tracker := w.tracker
	if i > 0 {
		tracker = w.others[testPeer(i)]
	}
	tracker.statusOf = func(api.Cid) (api.PinInfoShort, bool) { return short, true }
}

// A claim under a quota has not been reported as pinned, whatever its holder has completed for another namespace.
func TestSharedClaimsOverQuotaAreNotCharged(t *testing.T) {
	for mode, short := range map[api.PinMode]api.PinInfoShort{
		api.ModeRecursive: {CompletedFor: []string{"a/"}},
		api.ModeDirect:    {Shallow: []api.ShallowCopy{{Mode: api.ModeDirect, Complete: true, Measured: true, Bytes: 500}}},
	} {
		tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
			w.maxBytes("a", 100)
			w.pin("a", 1, api.PinOptions{Mode: mode})
			w.pin("b", 1, api.PinOptions{})
			short.Status, short.Bytes, short.Shared = api.StatusPinned, 500, true
			w.answer(0, short)
			defer w.lead()()
			time.Sleep(time.Second)
			w.wantUsage("a", api.NamespaceUsage{Pins: 1, Pending: 1})
		})
	}
}

// A holder that does not answer may have the only complete copy, which the others must be able to fetch.
func TestLimitStaysWhileAHolderIsSilent(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.maxBytes("a", 1000)
		w.pin("a", 1, factors(2, 2))
		w.answer(0, api.PinInfoShort{Status: api.StatusPinning, Blocks: 1, Bytes: 5})
		w.answer(1, api.PinInfoShort{Status: api.StatusClusterError})
		w.maxBytes("a", 10)
		defer w.lead()()
		time.Sleep(time.Second)
		w.wantMaxSize(1, 1000)
	})
}

func tooLarge(blocks uint64, copies ...api.ShallowCopy) api.PinInfoShort {
	return api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge, Reason: api.ReasonTooLarge,
		AttemptCount: 1, Blocks: blocks, Bytes: 1 << 30, Shallow: copies}
}

// A holder of an earlier release that abandons a pin keeps nothing for its direct claims.
func TestReleaseNeedsShallowCopies(t *testing.T) {
	tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
		w.maxBytes("b", 100)
		w.pin("a", 1, api.PinOptions{Mode: api.ModeDirect})
		w.pin("b", 1, factors(1, 2))
		pin := w.get(testCid(1))
		pin.ReplicationFactorMin, pin.Allocations = 1, []peer.ID{testPeer(1)}
		if w.answer(1, tooLarge(3)); w.cluster.Released(t.Context(), pin) {
			t.Error("released although no other peer has the root")
		}
		if w.answer(1, tooLarge(3, api.ShallowCopy{Mode: api.ModeDirect, Complete: true})); !w.cluster.Released(t.Context(), pin) {
			t.Error("not released although the holder has the root")
		}
	})
}

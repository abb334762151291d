package cluster

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// A charge falls to the size that the holders measure at the claim's depth. It never rises.
func TestOverchargesAreCorrected(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		const pins = 300 // more than one round
		short := api.PinInfoShort{Status: api.StatusPinned, Bytes: 500, Recounting: true,
			Shallow: []api.ShallowCopy{{Mode: api.ModeDirect, Complete: true, Measured: true, Bytes: 7}}}
		for i := range pins {
			wantCode(t, "add", w.add("a", i, 500), "")
		}
		wantCode(t, "add", w.add("b", 0, 50), "")
		w.write("b", api.PinRequest{Cid: testCid(1), Options: api.PinOptions{Mode: api.ModeDirect}, Allocations: w.get(testCid(1)).Allocations, Size: 500})
		recounted := time.Now().Add(time.Minute)
		w.tracker.statusOf = func(api.Cid) (api.PinInfoShort, bool) {
			now := short
			if time.Now().After(recounted) {
				now.Bytes, now.Recounting = 100, false
			}
			return now, true
		}
		defer w.lead()()
		time.Sleep(3 * time.Minute)
		w.wantUsage("a", api.NamespaceUsage{Pins: pins, Bytes: pins * 100})
		w.wantUsage("b", api.NamespaceUsage{Pins: 2, Bytes: 50 + 7})
	})
}

// The review of charges resumes for a new claim on content of an earlier release.
func TestReviewOfChargesResumes(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		wantCode(t, "add", w.add("b", 1, 100), "")
		w.maxBytes("a", 1000)
		began := time.Now()
		w.tracker.statusOf = func(api.Cid) (api.PinInfoShort, bool) {
			if time.Since(began)/time.Minute == 1 {
				return api.PinInfoShort{Status: api.StatusPinned, Bytes: 500, Recounting: true}, true
			}
			return api.PinInfoShort{Status: api.StatusPinned, Bytes: 100}, true
		}
		defer w.lead()()
		time.Sleep(time.Minute)
		w.pin("a", 1, api.PinOptions{})
		time.Sleep(3 * time.Minute)
		w.wantUsage("a", api.NamespaceUsage{Pins: 1, Bytes: 100})
	})
}

// A leader of release 0.5 copies the stored exemption of an earlier target that is published again.
func TestStaleExemptionEnds(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		wantCode(t, "add", w.add("a", 1, 100), "")
		claim, pin := w.claims("a", 1)[0], w.get(testCid(1))
		claim.Exempt = claim.Bytes
		w.propose(state.ClaimCommand{Cid: pin.Cid.Cid, Pin: &pin, Expect: pin.Revision, Put: []api.Claim{claim}, At: time.Now()}.Encode())
		w.wantUsage("a", api.NamespaceUsage{Pins: 1})
		defer w.lead()()
		time.Sleep(time.Minute)
		w.wantUsage("a", api.NamespaceUsage{Pins: 1, Bytes: 100})
	})
}

package tenantfault

import (
	"fmt"
	"iter"
	"testing"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// world is a pinset and a tracker whose replicas have all failed.
type world struct {
	infos  []api.PinInfo
	claims map[cid.Cid][]api.Claim
}

func (w *world) HasClaims() bool                         { return true }
func (w *world) ClaimsOn(c cid.Cid) ([]api.Claim, error) { return w.claims[c], nil }

func (w *world) StatusAll(q api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	return func(yield func(api.PinInfo, error) bool) {
		for _, info := range w.infos {
			if info.Cid.KeyString() > q.After.KeyString() {
				if q.Limit--; !yield(info, nil) || q.Limit == 0 {
					return
				}
			}
		}
	}
}

func (w *world) addUnusable(claims ...api.Claim) {
	c := cid.NewCidV1(cid.Raw, fmt.Appendf([]byte{0, 4}, "%04d", len(w.infos)))
	w.claims[c] = claims
	w.infos = append(w.infos, api.PinInfo{Cid: api.NewCid(c),
		PinInfoShort: api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeInvalid, Reason: api.ReasonUndecodable}})
}

func claim(mode api.PinMode, pending bool) api.Claim {
	return api.Claim{Options: api.PinOptions{Mode: mode}, Pending: pending}
}

func TestWhoseFailure(t *testing.T) {
	pending, complete, root := claim(api.ModeRecursive, true), claim(api.ModeRecursive, false), claim(api.ModeDirect, false)
	for _, test := range []struct {
		name    string
		claims  []api.Claim
		reason  api.PinReason
		hasRoot bool
		tenant  bool
	}{
		{"over quota", []api.Claim{pending}, api.ReasonTooLarge, true, true},
		{"no provider", []api.Claim{pending}, api.ReasonNoProviders, false, true},
		{"a member was restarting", []api.Claim{pending}, api.ReasonUnanswered, false, true},
		{"full disk", []api.Claim{pending}, api.ReasonDiskFull, false, false},
		{"default namespace", nil, api.ReasonNoProviders, false, false},
		{"lost", []api.Claim{complete, pending}, api.ReasonNoProviders, false, false},
		{"below another's root", []api.Claim{root, pending}, api.ReasonNoProgress, true, true},
		{"another's root is lost", []api.Claim{root, pending}, api.ReasonNoProviders, false, false},
	} {
		if got := replica(test.claims, api.PinInfoShort{Reason: test.reason, Shallow: []api.ShallowCopy{{Mode: api.ModeDirect, Complete: test.hasRoot}}}); got != test.tenant {
			t.Errorf("%s: a tenant's failure: %t", test.name, got)
		}
	}
}

// One failure of the cluster is found behind those of tenants, and stays counted during later passes.
func TestCounterPasses(t *testing.T) {
	w := &world{claims: map[cid.Cid][]api.Claim{}}
	for range 2 * stepSize {
		w.addUnusable(claim(api.ModeRecursive, true))
	}
	w.addUnusable()
	c := NewCounter(w, w)
	for step, want := range []uint64{0, 0, 1, 1, 1, 0} {
		if step == 5 {
			w.infos = w.infos[:2*stepSize]
		}
		c.Step()
		all := uint64(len(w.infos))
		got := all - c.Tenants(map[api.TrackerStatus]uint64{api.StatusPinError: all})[api.StatusPinError]
		if alert := c.Mark([]api.Condition{{Name: api.AlertPinsUnusable}})[0]; got != want || alert.Tenant != (want == 0) {
			t.Errorf("step %d: %d failures of the cluster, want %d; %+v", step, got, want, alert)
		}
	}
}

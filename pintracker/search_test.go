package pintracker

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A fetch that finds no block shows a reason within seconds, long before the attempt fails.
func TestSearchingHasAReason(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.node.fetch = silent
		r.start()
		defer r.stop()
		r.source.pin(nthCid(1), api.ModeRecursive, "dead", self)
		for _, want := range []api.PinReason{"", api.ReasonNoProviders} {
			time.Sleep(2 * time.Second)
			if status := r.status(nthCid(1)); status.Status != api.StatusPinning || status.Reason != want {
				t.Errorf("%+v, want the reason %q", status, want)
			}
		}
	})
}

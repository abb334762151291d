package pintracker

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestReportNamesOnlyPinsThatResume(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const silence = 2 * parkAfter
		r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(blocks, bytes uint64)) error {
			if pin.Name == "late" {
				time.Sleep(silence)
			}
			progress(1, 1)
			progress(2, 2)
			return takeTime(ctx, 2*time.Second)
		}
		late := api.NewCid(nthCid(1))
		r.source.pin(late.Cid, api.ModeRecursive, "late", self)
		r.source.pin(nthCid(2), api.ModeRecursive, "prompt", self)
		r.start()
		defer r.stop()
		expect := func(after time.Duration, resumed uint64, latest ...api.Cid) {
			t.Helper()
			time.Sleep(after)
			if got := r.tracker.Stalls(); got.Began != 1 || got.Resumed != resumed || !slices.Equal(got.Latest, latest) {
				t.Errorf("got %+v, want one stall, %d resumptions and %v", got, resumed, latest)
			}
		}
		expect(silence-time.Second, 0)
		expect(2*time.Second, 1, late)       // its first block
		expect(2*time.Second, 2, late, late) // its completion
		expect(resumedFor, 2)
	})
}

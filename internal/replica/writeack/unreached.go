package writeack

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// reachesNoHolder reports whether the last poll got an answer from none of the allocated peers.
func (w *wait) reachesNoHolder() bool {
	h := w.holders
	return len(h.failed) > 0 && h.complete+h.fetching+h.failing+h.refusing == 0
}

// askLeader reports whether the leader confirms enough copies on the holders that this peer cannot
// reach. The leader may replace them instead. After an error, the next poll shows what became of the pin.
func (w *wait) askLeader(ctx context.Context) (done bool) {
	if w.allocator == nil || time.Now().Before(w.nextQuery) {
		return false
	}
	w.nextQuery = time.Now().Add(retryInterval)
	pin, err := w.cluster.Allocation(ctx, w.Pin.Cid)
	if err != nil || !slices.Equal(pin.Allocations, w.holders.failed) {
		return false
	}
	answer, err := w.cluster.Pin(ctx, api.PinRequest{Cid: pin.Cid, Options: pin.PinOptions, Revision: pin.Revision, Reallocate: true,
		Failed: w.excluded(nil), Written: w.Bytes})
	if err != nil {
		return false
	}
	if answer.Pin.Revision != pin.Revision && slices.Equal(answer.Pin.Allocations, pin.Allocations) {
		w.nextQuery = time.Now().Add(StallTimeout) // a leader of an earlier release only writes the pin again
	}
	if pin.Revision == w.result.Revision {
		w.result.Revision = answer.Pin.Revision
	}
	w.result.Copies, w.result.Allocations = answer.Confirmed, answer.Pin.Allocations
	return answer.Confirmed >= max(w.required, min(w.Pin.WantedCopies(), len(pin.Allocations)))
}

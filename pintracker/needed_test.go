package pintracker

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

func TestNeededPinStaysInTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var released atomic.Bool
		r := newRig(t)
		linked, unrelated := nthCid(1), nthCid(2)
		r.needed = func(_ context.Context, cids []cid.Cid) (needed []bool) {
			for _, c := range cids {
				needed = append(needed, c == linked && !released.Load())
			}
			return needed
		}
		r.source.pin(linked, api.ModeRecursive, "", self)
		r.source.pin(unrelated, api.ModeRecursive, "", self)
		r.start()
		settle()
		r.source.unpin(linked)
		r.source.unpin(unrelated)
		time.Sleep(time.Minute)
		r.stop()
		r.start()
		defer r.stop()
		time.Sleep(time.Minute)
		if info := r.want(linked, api.StatusUnpinQueued); r.node.has(linked) == "" || info.Error == "" {
			t.Fatalf("INV-LINKED: the node dropped it, or nothing says why it is kept: %+v", info)
		}
		if r.node.has(unrelated) != "" {
			t.Error("a pin that nothing needs is kept")
		}
		released.Store(true)
		if time.Sleep(2 * record.PostponeDelay); r.node.has(linked) != "" {
			t.Error("it is kept after it was released")
		}
	})
}

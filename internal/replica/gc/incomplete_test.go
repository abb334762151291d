package gc

import (
	"strconv"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

func TestBacklogOfSecondCopiesStaysWithinTheLimit(t *testing.T) {
	reports := copies.In(api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{"a": {Status: api.StatusPinned}, "b": {Status: api.StatusPinning}}})
	in := incomplete{pins: map[cid.Cid]*entry{}}
	for i := range maxPending + 1 {
		c := cid.NewCidV1(cid.DagProtobuf, []byte(strconv.Itoa(i)))
		in.pins[c] = &entry{}
		pins := []api.Pin{{Cid: api.NewCid(c), Timestamp: time.Now()}}
		if err := in.record(&stallChecker{}, pins, map[cid.Cid]copies.Reports{c: reports}); err != nil {
			t.Fatal(err)
		}
	}
	if pending := len(in.pins) - in.stalled; pending != maxWithCopy {
		t.Errorf("%d pins are pending", pending)
	}
}

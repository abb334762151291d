package gc

import (
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// The first holder has hashed its copy, so the second can fetch every block from there.
func TestSecondCopyDoesNotDeferGC(t *testing.T) {
	reports := copies.In(api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{"a": {Status: api.StatusPinned}, "b": {Status: api.StatusPinning}}})
	pin := api.Pin{Cid: cidOf("new"), Timestamp: time.Now()}
	in := incomplete{pins: map[cid.Cid]*entry{pin.Cid.Cid: {}}}
	if err := in.record(&stallChecker{}, []api.Pin{pin}, map[cid.Cid]copies.Reports{pin.Cid.Cid: reports}); err != nil || len(in.pins) > 0 {
		t.Errorf("%d pins are pending: %v", len(in.pins), err)
	}
}

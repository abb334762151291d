package drain

import (
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
)

// A draining peer may have the only complete copy of a reallocated pin that the new holders refuse,
// even if its status says that it is about to unpin it.
func TestCompareRetainedWithRefused(t *testing.T) {
	holder := peer.ID("b")
	pin := api.Pin{PinOptions: api.PinOptions{MaxSize: 1000}, Allocations: []peer.ID{holder}}
	info := pin.GlobalInfo()
	info.PeerMap[holder.String()] = api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge, Reason: api.ReasonTooLarge, Blocks: 9, Bytes: 1000}
	for _, status := range []api.TrackerStatus{api.StatusUnpinQueued, api.StatusUnpinning, api.StatusUnpinError} {
		for _, blocks := range []uint64{9, 10} {
			if got, why := compareRetained(pin, api.PinInfoShort{Status: status, Blocks: blocks}, info); got != layout.Stuck || !strings.Contains(why, "larger --max-size") {
				t.Errorf("%v with %d blocks: %v, %q", status, blocks, got, why)
			}
		}
	}
}

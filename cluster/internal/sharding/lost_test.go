package sharding

import (
	"fmt"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// A former holder waits for the new ones, so a build must not wait for it once they have searched in vain.
func TestLossOfShardWithAFormerHolder(t *testing.T) {
	former := api.PinInfoShort{Status: api.StatusUnpinQueued}
	silent, fetching := api.PinInfoShort{Status: api.StatusClusterError}, api.PinInfoShort{Status: api.StatusPinning}
	failed := api.PinInfoShort{Status: api.StatusPinError, Reason: api.ReasonNoProviders, AttemptCount: 1}
	retrying := api.PinInfoShort{Status: api.StatusPinning, Reason: api.ReasonNoProviders, AttemptCount: 1}
	queued := api.PinInfoShort{Status: api.StatusPinQueued, Reason: api.ReasonIncomplete} // its disk has lost blocks
	for name, test := range map[string]struct {
		reports []api.PinInfoShort // a holder that was removed has none
		want    loss
	}{
		"nobody has searched":         {[]api.PinInfoShort{former, silent, silent}, noLoss},
		"a repair is queued":          {[]api.PinInfoShort{former, queued}, noLoss},
		"one holder may still find":   {[]api.PinInfoShort{former, failed, fetching}, noLoss},
		"the other holder is removed": {[]api.PinInfoShort{former, failed}, outOfReach},
		"the other holder is silent":  {[]api.PinInfoShort{former, retrying, silent}, outOfReach},
		"both have failed":            {[]api.PinInfoShort{former, failed, failed}, gone},
	} {
		info := api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{}}
		for i, report := range test.reports {
			info.PeerMap[fmt.Sprint("peer", i)] = report
		}
		if got := lossOfShard(copies.Of(api.Pin{Allocations: []peer.ID{"one", "two"}}, info)); got != test.want {
			t.Errorf("%s: the loss is %d, want %d", name, got, test.want)
		}
	}
}

package repair

import (
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

func TestChooseExcess(t *testing.T) {
	status := func(statuses ...api.TrackerStatus) copies.Reports {
		info := api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{}}
		for i, status := range statuses {
			info.PeerMap[peer.ID(rune('a'+i)).String()] = api.PinInfoShort{Status: status}
		}
		return copies.In(info)
	}
	three := []peer.ID{peer.ID("a"), peer.ID("b"), peer.ID("c")}
	for name, test := range map[string]struct {
		spare  int
		status copies.Reports
		want   []peer.ID
	}{
		"the last":           {1, status(api.StatusPinned, api.StatusPinned, api.StatusPinned), []peer.ID{peer.ID("c")}},
		"who has it not":     {1, status(api.StatusPinning, api.StatusPinned, api.StatusPinned), []peer.ID{peer.ID("a")}},
		"then who has it":    {2, status(api.StatusPinError, api.StatusPinned, api.StatusPinned), []peer.ID{peer.ID("a"), peer.ID("c")}},
		"not while in doubt": {1, status(api.StatusPinned, api.StatusPinned, api.StatusClusterError), nil},
	} {
		var got []peer.ID
		ranks, err := rankHolders(three, test.status)
		if err == nil {
			got, err = chooseExcess(three, test.spare, ranks, func(ranked []peer.ID) ([]peer.ID, error) { return ranked[:3-test.spare], nil })
		}
		if !slices.Equal(got, test.want) || (err != nil) != (test.want == nil) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

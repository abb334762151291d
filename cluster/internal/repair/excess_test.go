package repair

import (
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestChooseExcess(t *testing.T) {
	status := func(statuses ...api.TrackerStatus) func(peer.ID) api.TrackerStatus {
		return func(id peer.ID) api.TrackerStatus {
			if i := int(id[0] - 'a'); i < len(statuses) {
				return statuses[i]
			}
			return api.StatusClusterError
		}
	}
	three := []peer.ID{peer.ID("a"), peer.ID("b"), peer.ID("c")}
	for name, test := range map[string]struct {
		spare  int
		status func(peer.ID) api.TrackerStatus
		want   []peer.ID
	}{
		"the last":           {1, status(api.StatusPinned, api.StatusPinned, api.StatusPinned), []peer.ID{peer.ID("c")}},
		"who has it not":     {1, status(api.StatusPinning, api.StatusPinned, api.StatusPinned), []peer.ID{peer.ID("a")}},
		"then who has it":    {2, status(api.StatusPinError, api.StatusPinned, api.StatusPinned), []peer.ID{peer.ID("a"), peer.ID("c")}},
		"not while in doubt": {1, status(api.StatusPinned, api.StatusPinned), nil},
	} {
		got, err := chooseExcess(three, test.spare, test.status)
		if !slices.Equal(got, test.want) || (err != nil) != (test.want == nil) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

package leading

import (
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestCompareCopies(t *testing.T) {
	has := func(status api.TrackerStatus, blocks uint64) api.PinInfoShort {
		return api.PinInfoShort{Status: status, Blocks: blocks, PeerName: "b", Error: "why"}
	}
	large := func(bytes uint64) []api.PinInfoShort {
		return []api.PinInfoShort{{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge, Reason: api.ReasonTooLarge, Blocks: 4, Bytes: bytes, Error: "why"}}
	}
	refused := large(1000)[0]
	refused.Blocks = 5
	lost := refused // it had all, and what is left of it is larger than it may be by now
	lost.Reason = api.ReasonIncomplete
	pin := api.Pin{PinOptions: api.PinOptions{MaxSize: 1000}}
	pinned, failed, pinning := has(api.StatusPinned, 9), has(api.StatusPinError, 0), has(api.StatusPinning, 3)
	for name, test := range map[string]struct {
		others, leaving []api.PinInfoShort
		wanted          int
		want            verdict
	}{
		"all have it":                 {[]api.PinInfoShort{pinned, pinned}, []api.PinInfoShort{pinned}, 2, copied},
		"one fetches":                 {[]api.PinInfoShort{pinned, pinning}, []api.PinInfoShort{pinned}, 2, underWay},
		"one cannot":                  {[]api.PinInfoShort{pinning, failed}, []api.PinInfoShort{pinned}, 2, stuck},
		"one does not answer":         {[]api.PinInfoShort{has(api.StatusClusterError, 0)}, []api.PinInfoShort{pinned}, 1, stuck},
		"too few":                     {[]api.PinInfoShort{pinned}, []api.PinInfoShort{pinned}, 2, stuck},
		"nobody has it":               {[]api.PinInfoShort{failed}, []api.PinInfoShort{failed}, 1, copied},
		"who leaves may have it soon": {[]api.PinInfoShort{failed}, []api.PinInfoShort{pinning}, 1, stuck},
		"who leaves has not looked":   {[]api.PinInfoShort{has(api.StatusPinning, 0)}, []api.PinInfoShort{has(api.StatusPinning, 0)}, 1, underWay},
		"who leaves has more of it":   {[]api.PinInfoShort{failed}, []api.PinInfoShort{has(api.StatusPinError, 5)}, 1, stuck},
		"who leaves has as much":      {[]api.PinInfoShort{has(api.StatusPinError, 5)}, []api.PinInfoShort{has(api.StatusPinError, 5)}, 1, copied},
		"it is larger than it may be": {large(1000), []api.PinInfoShort{refused}, 1, copied},
		"one fetches smaller pins":    {large(999), []api.PinInfoShort{refused}, 1, stuck},
		"who leaves lost a block":     {large(1000), []api.PinInfoShort{has(api.StatusPinError, 5)}, 1, stuck},
		"who leaves lost its last":    {large(1000), []api.PinInfoShort{has(api.StatusPinError, 4)}, 1, stuck}, // the others drop theirs
		"one who leaves lost a block": {large(1000), []api.PinInfoShort{refused, has(api.StatusPinError, 5)}, 1, stuck},
		"who leaves had all of it":    {large(1000), []api.PinInfoShort{lost}, 1, stuck},
		"who leaves had it before":    {large(1000), []api.PinInfoShort{pinned}, 1, stuck},
		"one who leaves has it":       {[]api.PinInfoShort{failed}, []api.PinInfoShort{failed, pinned}, 1, stuck},
		"who leaves does not answer":  {[]api.PinInfoShort{failed}, []api.PinInfoShort{has(api.StatusClusterError, 0)}, 1, stuck},
	} {
		if got, why := compareCopies(&pin, test.others, test.leaving, test.wanted); got != test.want || (got == copied) != (why == "") {
			t.Errorf("%s: %v, %q", name, got, why)
		}
	}
}

// What one could not fetch for want of room, and another refuses by a limit of its own, holds up no
// drain when the other has as much of it.
func TestCompareCopiesWithLimitsOfPeers(t *testing.T) {
	full := api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeNoSpace, Blocks: 4}
	refused := api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge, Reason: api.ReasonTooLarge, Blocks: 5}
	if got, why := compareCopies(&api.Pin{}, []api.PinInfoShort{refused}, []api.PinInfoShort{full}, 1); got != copied {
		t.Errorf("%v, %q", got, why)
	}
}

// A drained peer may be the only one that has the whole of a pin that moved away from it, since
// the others refuse it: that it is to let go of it says nothing else.
func TestCompareKeptWithRefused(t *testing.T) {
	holder := peer.ID("b")
	pin := api.Pin{PinOptions: api.PinOptions{MaxSize: 1000}, Allocations: []peer.ID{holder}}
	info := pin.GlobalInfo()
	info.PeerMap[holder.String()] = api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge, Reason: api.ReasonTooLarge, Blocks: 9, Bytes: 1000}
	for _, status := range []api.TrackerStatus{api.StatusUnpinQueued, api.StatusUnpinning, api.StatusUnpinError} {
		for _, blocks := range []uint64{9, 10} {
			if got, why := compareRetained(pin, api.PinInfoShort{Status: status, Blocks: blocks}, info); got != stuck || !strings.Contains(why, "larger --max-size") {
				t.Errorf("%v with %d blocks: %v, %q", status, blocks, got, why)
			}
		}
	}
}

func TestSpareOf(t *testing.T) {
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

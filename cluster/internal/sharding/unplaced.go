package sharding

import (
	"math"
	"slices"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/transition"
)

// headroom is how many times the declared size of a new pin must fit on its holders. The sizes of other new pins are
// unknown, and a repair needs space too.
const headroom = 10

// whileUnplaced gives a new pin whole copies if the cluster has lost a peer that its code needs. It would otherwise have
// no copy until that peer is replaced.
func (l *Leader) whileUnplaced(pin api.Pin, declared uint64) (agreement.Command, error) {
	candidates, undecided := l.Pins.Look(nil)
	live := slices.DeleteFunc(slices.Clone(candidates), func(c allocator.Candidate) bool { return !c.Live })
	fits := !undecided && len(live) < pin.Sharding.Erasure.Width() &&
		declared > 0 && declared <= math.MaxInt64/headroom && l.holdersHaveRoom(pin, headroom*declared)
	if step := transition.Next(pin, transition.Wanted{}, transition.Facts{transition.WholeFits: fits}, transition.Unplaced); step.Change != nil {
		return l.withSharding(pin, step.Change.To), nil
	}
	return nil, nil
}

// unbuiltPinsFit reports whether the holders of a pin that is building have room for all unfinished pins, since those
// of one import fail together.
func (l *Leader) unbuiltPinsFit(pin api.Pin) bool {
	if shards, err := l.shardsOf(pin.Sharding.Layout); err != nil || uint64(len(shards)) < pin.Sharding.Shards {
		return false // a second import can resume only a pin in this state
	}
	return l.holdersHaveRoom(pin, l.unbuiltBytes)
}

func (l *Leader) holdersHaveRoom(pin api.Pin, bytes uint64) bool {
	candidates, _ := l.Pins.Look(nil)
	holders := slices.DeleteFunc(slices.Clone(candidates), func(c allocator.Candidate) bool { return !c.Live || !pin.AllocatedTo(c.ID) })
	if len(holders) == 0 {
		return false
	}
	request := requestFor(pin.Cid.Cid, pin.PinOptions)
	request.Min, request.Max, request.Bytes = len(holders), len(holders), bytes
	_, err := allocator.NewPeers(holders, l.Defaults.SpreadBy).Place(request)
	return err == nil
}

package asking

import (
	"context"
	"iter"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// unfinished are the statuses of a holder that does not have all of a pin.
const unfinished = api.StatusPinQueued | api.StatusPinning | api.StatusPinError | api.StatusUnexpectedlyUnpinned

// LastCopies lists the pins of some peers, which cannot be asked, that no other
// living peer has whole, each once: what these peers have of them may be all there
// is. It reads the list of their pins, and what the others have not pinned yet, so it
// costs little when a million pins have other copies. A pin of which these peers are
// known to have no block is left out.
func (c *Statuses) LastCopies(ctx context.Context, of []peer.ID) iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		for pin, err := range c.withoutLiveCopy(ctx, of) {
			if err == nil && !slices.ContainsFunc(of, func(id peer.ID) bool { return c.peers.MayHave(id, pin) }) {
				continue
			}
			if !yield(pin, err) {
				return
			}
		}
	}
}

// withoutLiveCopy lists the pins allocated to some peers of which no other live peer has a complete copy.
func (c *Statuses) withoutLiveCopy(ctx context.Context, of []peer.ID) iter.Seq2[api.Pin, error] {
	members := c.peers.Members()
	living := slices.DeleteFunc(slices.Clone(members), func(id peer.ID) bool {
		view, known := c.peers.View(id)
		lost := known && view.State.Lost()
		if id == c.cfg.Self { // it answers, so it is not down; its node may be
			lost = known && view.State == api.PeerNodeDown
		}
		return lost || slices.Contains(of, id)
	})
	return func(yield func(api.Pin, error) bool) {
		for i, id := range of {
			for pin, err := range c.state.Select(ctx, api.PinFilter{Peer: id}) {
				if err == nil && (slices.ContainsFunc(living, pin.AllocatedTo) || slices.ContainsFunc(of[:i], pin.AllocatedTo)) {
					continue
				}
				if !yield(pin, err) || err != nil {
					return
				}
			}
		}
		for info, err := range c.StatusAll(ctx, api.StatusQuery{Filter: unfinished}) {
			var pin api.Pin
			exists := false
			if err == nil {
				pin, exists, err = c.state.Get(info.Cid.Cid)
			}
			if err == nil && (!exists || !slices.ContainsFunc(of, pin.AllocatedTo) || !onlyAmong(pin, living, info)) {
				continue
			}
			if !yield(pin, err) || err != nil {
				return
			}
		}
		if c.onlyDoubted(of, living, yield) && ctx.Err() != nil {
			yield(api.Pin{}, ctx.Err())
		}
	}
}

// onlyDoubted lists the pins of some peers that others say they have, and none of them could
// show.
func (c *Statuses) onlyDoubted(of, living []peer.ID, yield func(api.Pin, error) bool) (more bool) {
	told := map[api.Cid]bool{}
	for _, doubt := range c.peers.Doubts() {
		pin, exists, err := c.state.Get(doubt.Cid.Cid)
		if err == nil {
			alive := slices.DeleteFunc(slices.Clone(living), func(id peer.ID) bool { return !pin.AllocatedTo(id) })
			doubted := c.peers.Doubted(pin.Cid, alive)
			if !exists || told[pin.Cid] || len(doubted) == 0 || len(doubted) < len(alive) || !slices.ContainsFunc(of, pin.AllocatedTo) {
				continue
			}
		}
		if told[pin.Cid] = true; !yield(pin, err) || err != nil {
			return false
		}
	}
	return true
}

// onlyAmong says whether a pin has living holders, and all of them are among those
// that a status tells of.
func onlyAmong(pin api.Pin, living []peer.ID, info api.GlobalPinInfo) bool {
	holders := 0
	for _, id := range living {
		if !pin.AllocatedTo(id) {
			continue
		}
		if _, told := info.PeerMap[id.String()]; !told {
			return false
		}
		holders++
	}
	return holders > 0
}

package gc

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// askAtOnce is how many pins are in one question, to the node or to the peers.
const askAtOnce = 256

// leastFree is more bytes than a fetch leaves that has ended for want of room.
const leastFree = 64 << 20

// sources finds the pins of other peers for which this one may be the only source (INV-SOURCE):
// their content was put here without a pin, or they moved away before the node had pinned them.
// See docs/internals/decisions/garbage-collection.md.
type sources struct {
	deps Deps
	keep func(api.Pin) bool
	// thorough asks the holders and walks the blocks; else whatever has its root here is kept.
	thorough bool

	unseen []source // not looked for yet
	rooted []source // their roots are here, and their holders were not asked yet

	kept    int // with more than their roots
	example api.Cid
}

// source is what the holders of a pin may need: its own blocks, or those of what it is an update of.
type source struct{ pin, blocks api.Pin }

// former is what an update was made from, which may be unpinned already.
func former(pin api.Pin) api.Pin {
	return api.Pin{Cid: pin.PinUpdate, PinOptions: api.PinOptions{Mode: api.ModeRecursive}}
}

// add takes a pin of other peers, or one that this peer has given up. more is false when keep has had enough.
func (s *sources) add(ctx context.Context, pin api.Pin) (more bool, err error) {
	if s.unseen = append(s.unseen, source{pin, pin}); pin.PinUpdate.Defined() && !pin.AllocatedTo(s.deps.Self) {
		s.unseen = append(s.unseen, source{pin, former(pin)})
	}
	if len(s.unseen) < askAtOnce {
		return true, nil
	}
	if err := s.look(ctx); err != nil || len(s.rooted) < askAtOnce {
		return true, err
	}
	return s.decide(ctx)
}

// flush is add for all that are left.
func (s *sources) flush(ctx context.Context) error {
	if err := s.look(ctx); err != nil {
		return err
	}
	_, err := s.decide(ctx)
	if s.thorough && s.kept > 0 {
		s.deps.Logger.Info("a collection leaves blocks that the holders of their pins have yet to fetch; 'cluster-ctl pin explain' tells why", "pins", s.kept, "one", s.example)
	}
	return err
}

// look forgets the pins whose roots are not here, which is nearly all of them.
func (s *sources) look(ctx context.Context) error {
	roots := make([]cid.Cid, len(s.unseen))
	for i, one := range s.unseen {
		roots[i] = one.blocks.Cid.Cid
	}
	has, err := s.deps.Node.Has(ctx, roots)
	if err != nil {
		return fmt.Errorf("look for the pins of other peers: %w", err)
	}
	for i, one := range s.unseen {
		if has[i] {
			s.rooted = append(s.rooted, one)
		}
	}
	s.unseen = s.unseen[:0]
	return nil
}

// decide keeps what is needed of the pins whose roots are here.
func (s *sources) decide(ctx context.Context) (more bool, err error) {
	rooted := s.rooted
	s.rooted = nil
	for some := range slices.Chunk(rooted, askAtOnce) {
		if s.thorough {
			if some, err = s.needed(ctx, some); err != nil {
				return false, err
			}
		}
		for _, one := range some {
			if one.blocks.Mode != api.ModeDirect {
				s.kept, s.example = s.kept+1, one.pin.Cid
				s.deps.Later()
			}
			if !s.keep(one.blocks) {
				return false, nil
			}
		}
	}
	return true, nil
}

// needed leaves out the pins that their holders need no source for. A part is kept, too: it may be
// new blocks that link to what others have. But it may also be what an attempt has left, and must not
// keep a disk full. So where room is short, of a part only the root stays, and nothing of what an
// update was made from: that may have been unpinned to make room.
func (s *sources) needed(ctx context.Context, some []source) (out []source, err error) {
	var pins []api.Pin
	for _, one := range some {
		pins = append(pins, one.pin)
	}
	pins = slices.CompactFunc(pins, func(a, b api.Pin) bool { return a.Cid == b.Cid })
	infos := map[cid.Cid]api.GlobalPinInfo{}
	for _, info := range s.deps.Cluster.StatusOf(ctx, pins, api.StatusQuery{}) {
		infos[info.Cid.Cid] = info
	}
	tight, err := tight(ctx, s.deps.Node)
	if err != nil {
		return nil, fmt.Errorf("ask for room: %w", err)
	}
	damaged := len(s.deps.Node.Damaged()) > 0 // a collection ends at such a block, and nobody would mend it
	for _, one := range some {
		settled, refused := progress(one.pin, infos[one.pin.Cid.Cid])
		if settled || tight && one.blocks.Cid != one.pin.Cid {
			continue
		}
		if tight || refused || damaged || one.pin.AllocatedTo(s.deps.Self) {
			missing, err := s.deps.Node.Check(ctx, one.blocks, math.MaxUint64, nil)
			if err != nil && api.CodeOf(err) != api.CodeInvalid { // that has a block which nobody can decode
				return nil, fmt.Errorf("look at %s, which its holders do not have yet: %w", one.pin.Cid, err)
			}
			if err != nil || missing.Defined() {
				one.blocks.Mode = api.ModeDirect
			}
		}
		out = append(out, one)
	}
	return out, nil
}

// tight says that the repository is all but full: collections by the clock begin long before that.
func tight(ctx context.Context, node Node) (bool, error) {
	used, err := node.RepoSize(ctx)
	if err != nil {
		return false, err
	}
	free, err := node.Free(ctx)
	return free < max(used/50, leastFree), err
}

// progress says whether a pin is settled: enough holders have it, or none ever will because it is larger
// than it may be. One that does not answer may have nothing. refused: all have given it up.
func progress(pin api.Pin, info api.GlobalPinInfo) (settled, refused bool) {
	whole, hopeless := 0, 0
	for _, short := range info.PeerMap {
		switch {
		case short.Trusted() == api.StatusPinned:
			whole++
		case !isGivenUp(short):
		case short.ErrorCode == api.CodeTooLarge && pin.Exceeded(short.Bytes):
			return true, true
		default:
			hopeless++
		}
	}
	return whole >= pin.Needed(), hopeless >= max(len(pin.Allocations), 1)
}

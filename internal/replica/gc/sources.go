package gc

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
)

// batchSize is the number of pins per query to the node or to other peers.
const batchSize = 256

// minFree is the free space in bytes below which a disk always counts as full. It is more than a
// fetch that ran out of space leaves free.
const minFree = 64 << 20

// sources finds other peers' pins for which this peer may be the only source (INV-SOURCE): the
// content was stored here without a pin, or the pin moved away before the node had pinned it.
type sources struct {
	deps Deps
	keep func(api.Pin) bool
	// thorough queries the holders and walks the blocks. Otherwise every pin is kept, since its root may yet arrive.
	thorough bool
	arrivals arrivals // used if thorough

	unseen []source // root not looked up yet
	rooted []source // root is local; holders not queried yet

	kept    int // pins of which more than the root is kept
	example api.Cid
}

// source is a DAG that a pin's holders may need: the pin itself, or the base of a pin update.
type source struct{ pin, blocks api.Pin }

// updateBase returns the DAG that a pin update started from, which may be unpinned by now.
func updateBase(pin api.Pin) api.Pin {
	return api.Pin{Cid: pin.PinUpdate, PinOptions: api.PinOptions{Mode: api.ModeRecursive}}
}

// add queues a pin of other peers, or one that this peer gave up. more is false once keep returns false.
func (s *sources) add(ctx context.Context, pin api.Pin) (more bool, err error) {
	if s.unseen = append(s.unseen, source{pin, pin}); pin.PinUpdate.Defined() && !pin.AllocatedTo(s.deps.Self) {
		s.unseen = append(s.unseen, source{pin, updateBase(pin)})
	}
	if len(s.unseen) < batchSize {
		return true, nil
	}
	if more, err := s.filterLocal(ctx); !more || len(s.rooted) < batchSize {
		return more, err
	}
	return s.decide(ctx)
}

// flush processes the queued pins.
func (s *sources) flush(ctx context.Context) error {
	if more, err := s.filterLocal(ctx); !more {
		return err
	}
	_, err := s.decide(ctx)
	if s.thorough && s.kept > 0 {
		s.deps.Logger.Info("GC kept blocks that the holders of their pins have not fetched yet; see 'cluster-ctl pin explain'",
			"pins", s.kept, "one", s.example)
	}
	return err
}

// filterLocal drops the pins whose roots are not stored here, which is nearly all of them. It first
// awaits their roots if thorough is set, and otherwise calls keep for them.
func (s *sources) filterLocal(ctx context.Context) (more bool, err error) {
	roots := make([]cid.Cid, len(s.unseen))
	for i, one := range s.unseen {
		roots[i] = one.blocks.Cid.Cid
	}
	has, err := s.deps.Node.Has(ctx, roots)
	if err != nil {
		return false, fmt.Errorf("look up the roots of other peers' pins: %w", err)
	}
	for i, one := range s.unseen {
		switch {
		case has[i]:
			s.rooted = append(s.rooted, one)
		case s.thorough:
			if err := s.arrivals.await(ctx, roots[i], one); err != nil {
				return false, err
			}
		case !s.keep(one.blocks):
			return false, nil
		}
	}
	s.unseen = s.unseen[:0]
	return true, nil
}

// decide calls keep for the queued pins whose roots are stored here. If thorough is set, it skips
// those that other peers no longer need from this one.
func (s *sources) decide(ctx context.Context) (more bool, err error) {
	rooted := s.rooted
	s.rooted = nil
	for batch := range slices.Chunk(rooted, batchSize) {
		if s.thorough {
			if batch, err = s.needed(ctx, batch); err != nil {
				return false, err
			}
		}
		for _, one := range batch {
			if one.blocks.Mode != api.ModeDirect {
				s.kept, s.example = s.kept+1, one.pin.Cid
				s.deps.OnKept()
			}
			if !s.keep(one.blocks) {
				return false, nil
			}
		}
	}
	return true, nil
}

// needed drops the pins whose holders need no source. A partial DAG is kept too, since it may be
// new blocks that link to content on other peers. But it may also be left over from a failed fetch,
// so on a nearly full disk only its root is kept, and nothing of an update's base, which may have
// been unpinned to free space.
func (s *sources) needed(ctx context.Context, batch []source) (out []source, err error) {
	var pins []api.Pin
	for _, one := range batch {
		pins = append(pins, one.pin)
	}
	pins = slices.CompactFunc(pins, func(a, b api.Pin) bool { return a.Cid == b.Cid })
	infos := statusWithShards(ctx, s.deps.Cluster, pins, layout.Layout.ShardsHaveAll)
	pins = slices.DeleteFunc(pins, func(pin api.Pin) bool { return layout.Of(pin).ShardsHaveAll() })
	for _, info := range statusquery.Over(s.deps.Cluster).Holdings(ctx, pins...) {
		infos[info.Cid.Cid] = info
	}
	full, err := nearlyFull(ctx, s.deps.Node)
	if err != nil {
		return nil, fmt.Errorf("read the IPFS repository's size and free space: %w", err)
	}
	corrupt := len(s.deps.Node.Damaged()) > 0 // GC fails at a corrupt block, and nothing repairs other peers' pins here, so check them first
	for _, one := range batch {
		settled, refused := progress(one.pin, infos[one.pin.Cid.Cid])
		inShards := layout.Of(one.pin).ShardsHaveAll()
		if inShards { // a full disk may be what keeps degraded shards from being repaired
			reports := copies.In(infos[one.pin.Cid.Cid])
			settled, refused = reports.ShardsIntact() || full && reports.ShardsReadable(), false
		}
		floor, err := s.shallowMode(one)
		if err != nil {
			return nil, err
		}
		if settled && refused && floor != "" { // the size limit does not apply to shallower claims
			one.blocks.Mode, settled = floor, false
		}
		if settled || full && one.blocks.Cid != one.pin.Cid {
			continue
		}
		if full || refused || corrupt || one.pin.AllocatedTo(s.deps.Self) && !inShards {
			if one.blocks.Mode, err = s.completeMode(ctx, one, floor); err != nil {
				return nil, err
			}
		}
		out = append(out, one)
	}
	return out, nil
}

// completeMode returns the first of the source's mode, floor and direct in which all blocks are here. For a mode
// that it passes over it awaits one missing block, without which that copy cannot become complete.
func (s *sources) completeMode(ctx context.Context, one source, floor api.PinMode) (api.PinMode, error) {
	modes := []api.PinMode{one.blocks.Mode}
	if floor.MaxDepth() > 0 {
		modes = append(modes, floor)
	}
	for i, mode := range modes {
		one.blocks.Mode = mode
		missing, err := s.deps.Node.Check(ctx, one.blocks, math.MaxUint64, nil)
		switch {
		case err == nil && !missing.Defined():
			return mode, nil
		case err == nil:
			if err := s.arrivals.await(ctx, missing, one); err != nil {
				return "", err
			}
		case i == len(modes)-1 && api.CodeOf(err) != api.CodeInvalid: // CodeInvalid means an undecodable block
			return "", fmt.Errorf("check the local blocks of pin %s, which its allocated peers do not have yet: %w", one.pin.Cid, err)
		}
	}
	return api.ModeDirect, nil
}

// shallowMode returns the deepest mode of the claims that need only part of a source, or "".
func (s *sources) shallowMode(one source) (deepest api.PinMode, err error) {
	if !one.pin.Claimed || one.blocks.Cid != one.pin.Cid {
		return "", nil
	}
	claims, err := s.deps.Pinset.ClaimsOn(one.pin.Cid.Cid)
	for _, claim := range claims {
		if mode := claim.Options.Mode; !mode.Covers(one.pin.Mode) && mode.MaxDepth() > deepest.MaxDepth() {
			deepest = mode
		}
	}
	return deepest, err
}

// nearlyFull reports whether the repository is almost out of space. Scheduled GC starts much earlier.
func nearlyFull(ctx context.Context, node Node) (bool, error) {
	used, err := node.RepoSize(ctx)
	if err != nil {
		return false, err
	}
	free, err := node.Free(ctx)
	return free < max(used/50, minFree), err
}

// progress reports whether a pin is settled (enough holders have it, or it exceeds its own
// max-size) and whether all holders have given it up. A holder that does not respond counts as
// having no copy.
func progress(pin api.Pin, info api.GlobalPinInfo) (settled, refused bool) {
	summary := copies.Of(pin, info)
	if summary.Oversized() {
		return true, true
	}
	return summary.MinimumReached(), summary.AllGaveUp()
}

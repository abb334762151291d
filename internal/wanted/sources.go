package wanted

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

// sources finds the pins of other peers for which this one may be the only source (INV-SOURCE):
// their content was put here without a pin, or they moved away before the node had pinned them.
// See docs/design/0039-what-a-collection-keeps.md.
type sources struct {
	deps Deps
	keep func(api.Pin) bool
	// thorough asks the holders and walks the blocks; else whatever has its root here is kept.
	thorough bool

	unseen []api.Pin // not looked for yet
	rooted []api.Pin // their roots are here, and their holders were not asked yet
}

// add takes a pin of other peers. more is false when keep has had enough.
func (s *sources) add(ctx context.Context, pin api.Pin) (more bool, err error) {
	if s.unseen = append(s.unseen, pin); len(s.unseen) < askAtOnce {
		return true, nil
	}
	if err := s.look(ctx); err != nil || len(s.rooted) < askAtOnce {
		return true, err
	}
	return s.decide(ctx)
}

// flush is add for all that are left.
func (s *sources) flush(ctx context.Context) (more bool, err error) {
	if err := s.look(ctx); err != nil {
		return false, err
	}
	return s.decide(ctx)
}

// look forgets the pins whose roots are not here, which is nearly all of them.
func (s *sources) look(ctx context.Context) error {
	roots := make([]cid.Cid, len(s.unseen))
	for i, pin := range s.unseen {
		roots[i] = pin.Cid.Cid
	}
	has, err := s.deps.Node.Has(ctx, roots)
	if err != nil {
		return fmt.Errorf("look for the pins of other peers: %w", err)
	}
	for i, pin := range s.unseen {
		if has[i] {
			s.rooted = append(s.rooted, pin)
		}
	}
	s.unseen = s.unseen[:0]
	return nil
}

// decide keeps what is needed of the pins whose roots are here.
func (s *sources) decide(ctx context.Context) (more bool, err error) {
	rooted := s.rooted
	s.rooted = nil
	for pins := range slices.Chunk(rooted, askAtOnce) {
		if s.thorough {
			if pins, err = s.needed(ctx, pins); err != nil {
				return false, err
			}
		}
		for _, pin := range pins {
			if pin.Mode != api.ModeDirect {
				s.deps.Later()
			}
			if !s.keep(pin) {
				return false, nil
			}
		}
	}
	return true, nil
}

// needed leaves out the pins that their holders need no source for. Of one that is not whole here
// only the root is kept, which may be a new block that links to what others have. The rest is
// what an attempt has left, and would keep a disk full that the pin did not fit on.
func (s *sources) needed(ctx context.Context, pins []api.Pin) (out []api.Pin, err error) {
	infos := map[cid.Cid]api.GlobalPinInfo{}
	for _, info := range s.deps.Cluster.StatusOf(ctx, pins, api.StatusQuery{}) {
		infos[info.Cid.Cid] = info
	}
	for _, pin := range pins {
		if settled(pin, infos[pin.Cid.Cid]) {
			continue
		}
		missing, err := s.deps.Node.Check(ctx, pin, math.MaxUint64, nil)
		if err != nil && api.CodeOf(err) != api.CodeInvalid { // that has a block which nobody can decode
			return nil, fmt.Errorf("look at %s, which its holders do not have yet: %w", pin.Cid, err)
		}
		if err != nil || missing.Defined() {
			pin.Mode = api.ModeDirect
		}
		out = append(out, pin)
	}
	return out, nil
}

// settled says that enough holders have a pin, or that none ever will because it is larger than it
// may be. One that does not answer may have nothing.
func settled(pin api.Pin, info api.GlobalPinInfo) bool {
	whole := 0
	for _, short := range info.PeerMap {
		if short.Status == api.StatusPinError && short.ErrorCode == api.CodeTooLarge && pin.Exceeded(short.Bytes) {
			return true
		}
		if short.Trusted() == api.StatusPinned {
			whole++
		}
	}
	return whole >= pin.Needed()
}

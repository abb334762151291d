package adder

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
)

// smallAdd is the size in bytes up to which an add reaches a distant peer before its pin does. A holder that sees
// the pin first fetches the blocks, so they would be sent twice.
const smallAdd = 64 << 10

// distant reports whether a member is known to be in another zone.
func (a *Adder) distant(id peer.ID) bool {
	locate := a.deps.Peer.Location
	if locate == nil {
		return false
	}
	here, there := locate(a.deps.Self), locate(id)
	return len(here) > 0 && len(there) > 0 && !slices.Equal(here, there)
}

// awaitNearby waits for the destinations in this peer's zone, and reports whether the pin may be made while the
// others are still writing. It may if the add would also go on after their failure: a copy is on disk, and there
// are members left to fetch it.
func (s *sink) awaitNearby(ctx context.Context) (early bool, _ error) {
	a := s.adder
	if !s.mayPinEarly || s.received > smallAdd || !s.canRefetch() || a.deps.Reuse == nil {
		return false, nil
	}
	nearby := slices.DeleteFunc(slices.Clone(s.targets), func(t *target) bool { return a.distant(t.peer) })
	if len(nearby) == 0 || len(nearby) == len(s.targets) {
		return false, nil
	}
	if len(nearby) < s.minimum && len(a.deps.Reuse.Up()) <= len(s.targets) {
		return false, nil
	}
	for _, t := range nearby {
		if err := s.await(ctx, t, nil, nil); err != nil {
			return false, err
		}
	}
	s.removeFailed(ctx)
	return len(s.failures) == 0 && ctx.Err() == nil, nil
}

// settle waits for the destinations that were still writing when the pin was made. Those that fail are holders
// without a copy, which writeack replaces.
func (s *sink) settle(ctx context.Context) {
	_ = s.awaitAll(ctx) // the end of ctx also ends the destinations
	s.removeFailed(ctx)
}

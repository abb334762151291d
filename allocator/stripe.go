package allocator

import (
	"fmt"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
)

// HasSibling reports whether a peer is allocated another shard of the stripe.
func (r *Request) HasSibling(id peer.ID) bool {
	return slices.ContainsFunc(r.Siblings, func(holders []peer.ID) bool { return slices.Contains(holders, id) })
}

// noteSiblings excludes the peers of the siblings (INV-STRIPE). A sibling counts in the failure domains of its
// newest holder that can keep it. Without one it counts nowhere, because it has yet to be placed.
func (s *placement) noteSiblings() {
	if len(s.Siblings) > 0 {
		s.weights = slices.Clone(s.weights)
	}
	for _, holders := range s.Siblings {
		stays := -1
		for _, id := range holders {
			if i, known := s.at[id]; known {
				if s.weights[i] = 0; s.all[i].Live && !s.all[i].Leaving {
					stays = i
				}
			}
		}
		if stays >= 0 {
			s.beside = append(s.beside, stays)
		}
	}
}

// stripeIsBusy reports whether a shard of the stripe is moving, or has no holder that is up. Optional moves
// wait, because the final spread is not known and repair may need the spare peers.
func (s *placement) stripeIsBusy() bool {
	busy := func(holders []peer.ID) bool {
		if len(holders) != 1 {
			return true
		}
		i, known := s.at[holders[0]]
		return !known || !s.all[i].Live || s.all[i].Leaving || !s.all[i].Usable && s.all[i].Free > 0 // a full peer is up
	}
	return len(s.Siblings) > 0 && (busy(s.Have) || slices.ContainsFunc(s.Siblings, busy))
}

// keepShard chooses the one holder of a coded shard: the live one that shares the fewest failure domains with
// the siblings, the newest among equals, or a spare peer that shares fewer. keepLeaving keeps the others.
func (s *placement) keepShard(live []int) {
	best := live[0]
	for _, i := range live {
		if s.penalty(i) <= s.penalty(best) {
			best = i
		}
	}
	if next := s.next(); next >= 0 && !s.all[next].Resting && s.penalty(next) < s.penalty(best) && !s.stripeIsBusy() {
		s.choose(next, chosenByScore)
		return
	}
	s.choose(best, keptLive)
}

func (s *placement) noSparePeerError() error {
	var refused []string
	for i := range s.all {
		if id := s.all[i].ID; !s.HasSibling(id) {
			refused = append(refused, fmt.Sprintf("%s is %s", id, s.reasonText(i)))
		}
	}
	text := fmt.Sprintf("there is no spare peer for shard %s: its stripe needs %d peers, one for each shard", s.Cid, len(s.Siblings)+1)
	if len(refused) > 0 {
		text += "; " + joinLimited(refused, "; ")
	}
	return api.Errorf(api.CodeNotEnoughPeers, "%w. Add or repair peers ('cluster-ctl peers ls' lists them)", alerts.Cause{Detail: text})
}

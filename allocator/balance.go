package allocator

import (
	"math"

	"github.com/libp2p/go-libp2p/core/peer"
)

// balanceTolerance is how far above the mean fill a peer may be without giving up replicas, as a
// fraction of its capacity.
const balanceTolerance = 0.02

// Balance plans a rebalance. It finds destinations for the replicas of overfull peers and accounts
// for each planned move. Peers that cannot take replicas are ignored. It is not safe for concurrent use.
type Balance struct {
	peers      *Peers
	used       []float64 // bytes, indexed like peers.all
	capacity   []float64 // bytes; 0 for an ignored peer
	sourceOnly []bool    // the peer receives no replicas
}

// Level is a peer's disk usage in bytes.
type Level struct {
	ID             peer.ID
	Used, Capacity uint64
}

// NewBalance returns a Balance that starts from the candidates' current usage.
func NewBalance(p *Peers) *Balance {
	b := &Balance{peers: p, used: make([]float64, len(p.all)), capacity: make([]float64, len(p.all)), sourceOnly: make([]bool, len(p.all))}
	for i := range p.all {
		if c := &p.all[i]; !c.ineligible() {
			b.used[i], b.capacity[i] = float64(c.Used), float64(c.Used)+float64(c.Free)
		}
	}
	return b
}

// Holds lowers a peer's usage to bytes, the total size of its pins, since GC will free the rest.
func (b *Balance) Holds(id peer.ID, bytes uint64) {
	if i, known := b.peers.at[id]; known {
		b.used[i] = min(b.used[i], float64(bytes))
	}
}

// GivesOnly marks a peer as a source. It receives no replicas even if it ends up below the mean, so
// that no data moves twice.
func (b *Balance) GivesOnly(id peer.ID) {
	if i, known := b.peers.at[id]; known {
		b.sourceOnly[i] = true
	}
}

// mean returns the fraction of the peers' combined capacity that is in use.
func (b *Balance) mean() float64 {
	used, space := 0.0, 0.0
	for i := range b.capacity {
		if b.capacity[i] > 0 {
			used, space = used+b.used[i], space+b.capacity[i]
		}
	}
	return used / max(space, 1)
}

// Surplus returns the bytes that a peer should give up, or 0 if it is within the tolerance. It
// leaves the peer slightly above the mean, so that the others can take everything and stay below it.
func (b *Balance) Surplus(id peer.ID) uint64 {
	i, known := b.peers.at[id]
	if !known || b.capacity[i] == 0 {
		return 0
	}
	if over := b.used[i] - b.mean()*b.capacity[i]; over > balanceTolerance*b.capacity[i] {
		return uint64(over - balanceTolerance/2*b.capacity[i])
	}
	return 0
}

// Imbalance returns the fullest peer's used fraction of its capacity minus the cluster's, from 0 to 1.
func (b *Balance) Imbalance() float64 {
	mean, limit := b.mean(), 0.0
	for i := range b.capacity {
		if b.capacity[i] > 0 {
			limit = max(limit, b.used[i]/b.capacity[i]-mean)
		}
	}
	return limit
}

// Give picks a destination for the replica on from, and accounts for the move. The destination
// stays below the mean fill, meets the pin's constraints, and shares no more failure domains with
// the other holders than from does. The least overlap wins, then the highest score. A named holder gives nothing.
func (b *Balance) Give(r Request, from peer.ID, bytes uint64) (to peer.ID, found bool) {
	if to, found = b.Destination(r, from, bytes); found {
		b.used[b.peers.at[from]] -= float64(bytes)
		b.used[b.peers.at[to]] += float64(bytes)
	}
	return to, found
}

// Destination returns what Give would, but plans no move.
func (b *Balance) Destination(r Request, from peer.ID, bytes uint64) (to peer.ID, found bool) {
	source, known := b.peers.at[from]
	if !known {
		return "", false
	}
	r.Bytes = bytes
	s := newPlacement(b.peers, r)
	if s.stripeIsBusy() || s.isNamed(source) {
		return "", false
	}
	for i := range s.holders {
		if i != source {
			s.choose(i, keptLive)
		}
	}
	mean, size := b.mean(), float64(bytes)
	best, minPenalty, top := -1, s.penalty(source), 0.0
	for i := range b.capacity {
		gap := mean*b.capacity[i] - b.used[i]
		if b.sourceOnly[i] || i == source || gap < size || gap <= 0 || s.all[i].Resting || s.weights[i] == 0 || s.violates(i) || s.has(i) {
			continue
		}
		penalty, score := s.penalty(i), score(gap, draw(s.key, s.hashes[i]))
		if penalty < minPenalty || penalty == minPenalty && score > top {
			best, minPenalty, top = i, penalty, score
		}
	}
	if best < 0 {
		return "", false
	}
	return s.all[best].ID, true
}

// Levels returns the planned usage of the participating peers.
func (b *Balance) Levels() []Level {
	var out []Level
	for i := range b.capacity {
		if b.capacity[i] > 0 {
			out = append(out, Level{ID: b.peers.all[i].ID, Used: uint64(math.Max(0, b.used[i])), Capacity: uint64(b.capacity[i])})
		}
	}
	return out
}

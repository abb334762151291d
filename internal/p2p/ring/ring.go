package ring

import (
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Reach is the number of neighbours on each side. Up to 2*Reach+1 members are all neighbours.
const Reach = 3

// IdleTimeout is how long an unused connection to a member that is no neighbour stays open.
const IdleTimeout = time.Minute

// Neighbours returns the Reach members before self and the Reach members after it, in the cyclic
// order of their IDs. members may include self. Two peers that know the same members agree on
// whether they are neighbours.
func Neighbours(self peer.ID, members []peer.ID) map[peer.ID]bool {
	ids := append(slices.Clone(members), self)
	slices.Sort(ids)
	ids = slices.Compact(ids)
	at, _ := slices.BinarySearch(ids, self)
	out := make(map[peer.ID]bool, 2*Reach)
	for step := 1; step <= min(Reach, len(ids)-1); step++ {
		out[ids[(at+step)%len(ids)]] = true
		out[ids[(at+len(ids)-step)%len(ids)]] = true
	}
	return out
}

package sickness

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/replica/spread"
)

// latencyMargin is how much a round trip must exceed one and a half times another to count as longer. It keeps the
// members of one site equal, so that they share the load.
const latencyMargin = 2 * time.Millisecond

// location is what a Table knows about the distances to the members. Table.mu guards it.
type location struct {
	levels    []string // the tags of the hierarchy that this peer has, largest first
	tags      map[string]string
	shared    map[peer.ID]int // by member: how many levels, from the largest, have this peer's values
	roundTrip func(peer.ID) time.Duration
	nearby    func() []peer.ID
}

// UseTags makes Order prefer the members that share more of this peer's failure domains. It takes effect with the
// next Update.
func (t *Table) UseTags(tags map[string]string, spreadBy spread.Tags) {
	levels := spreadBy.WithZone()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.location.tags, t.location.levels = tags, slices.DeleteFunc(levels, func(tag string) bool { return tags[tag] == "" })
}

// UseRoundTrips makes Order prefer members with shorter round trips, where their tags do not decide. roundTrip
// returns 0 for a member that has not been measured. It must not block, and may be nil.
func (t *Table) UseRoundTrips(roundTrip func(peer.ID) time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.location.roundTrip = roundTrip
}

// RoundTrip returns the measured round trip to a member, or 0.
func (t *Table) RoundTrip(member peer.ID) time.Duration {
	t.mu.Lock()
	roundTrip := t.location.roundTrip
	t.mu.Unlock()
	if roundTrip == nil {
		return 0
	}
	return roundTrip(member)
}

// UseNearby makes Order prefer the listed members. It is for a node that gets no tags from a cluster peer.
func (t *Table) UseNearby(nearby func() []peer.ID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.location.nearby = nearby
}

func (l *location) sharedLevels(tags map[string]string) (n int) {
	for n < len(l.levels) && tags[l.levels[n]] == l.tags[l.levels[n]] {
		n++
	}
	return n
}

// supplier is a member that Order compares.
type supplier struct {
	id, member peer.ID // as the caller names it, and its own ID
	shared     int
	roundTrip  time.Duration
}

// Order divides members into groups of equally good suppliers of blocks, the best first, each in random order.
// Members that should be avoided form the last group. The others are ordered by the failure domains that they
// share with this peer, and then by their round trips. A member without a measurement is in the first group of
// its domain, so that it is asked and thereby measured.
func (t *Table) Order(ids []peer.ID) (groups [][]peer.ID) {
	var healthy []supplier
	var avoided []peer.ID
	for _, id := range ids {
		if t.Avoids(id, Blocks) {
			avoided = append(avoided, id)
		} else {
			healthy = append(healthy, supplier{id: id})
		}
	}
	t.locate(healthy)
	slices.SortFunc(healthy, func(a, b supplier) int {
		return cmp.Or(cmp.Compare(b.shared, a.shared), cmp.Compare(a.roundTrip, b.roundTrip))
	})
	var shortest time.Duration // the least measured round trip of the last group
	for i, s := range healthy {
		if i == 0 || s.shared != healthy[i-1].shared || shortest > 0 && s.roundTrip > shortest*3/2+latencyMargin {
			groups, shortest = append(groups, nil), 0
		}
		groups[len(groups)-1], shortest = append(groups[len(groups)-1], s.id), cmp.Or(shortest, s.roundTrip)
	}
	if avoided != nil {
		groups = append(groups, avoided)
	}
	for _, group := range groups {
		rand.Shuffle(len(group), func(i, j int) { group[i], group[j] = group[j], group[i] })
	}
	return groups
}

// locate fills in the distances of suppliers.
func (t *Table) locate(suppliers []supplier) {
	if len(suppliers) < 2 {
		return
	}
	t.mu.Lock()
	roundTrip, listNearby := t.location.roundTrip, t.location.nearby
	for i := range suppliers {
		s := &suppliers[i]
		s.member = t.member(s.id)
		s.shared = t.location.shared[s.member]
	}
	t.mu.Unlock()
	var nearby []peer.ID
	if listNearby != nil {
		nearby = listNearby()
	}
	for i := range suppliers {
		s := &suppliers[i]
		if slices.Contains(nearby, s.id) {
			s.shared++
		}
		if roundTrip != nil {
			s.roundTrip = roundTrip(s.member)
		}
	}
}

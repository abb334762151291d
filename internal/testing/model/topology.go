package model

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// Topology says where the peers of a setup with zones are.
type Topology struct {
	Layout []int         `json:",omitempty"` // the zones of the first peers; later ones take turns
	Delay  time.Duration `json:",omitempty"` // between zones, one way
	Rate   int           `json:",omitempty"` // between zones, in bytes per second; 0 means no limit
}

// drawTopology places the peers, and adds some in a few seeds.
func (s *Setup) drawTopology(rng *rand.Rand) {
	if s.Zones == 0 {
		return
	}
	if s.Zones > 2 && rng.IntN(5) == 0 {
		s.Peers, s.Length = oneOf(rng, 7, 8, 9, 9), s.Length/2 // the cost grows with both
	}
	s.Delay, s.Rate = oneOf(rng, 0, 5*time.Millisecond, 40*time.Millisecond), oneOf(rng, 0, 0, 1<<20)
	uneven := rng.IntN(2) == 0
	for number := range s.Peers {
		zone := number % s.Zones
		if uneven && number >= s.Zones {
			zone = oneOf(rng, 0, 0, 0, 1)
		}
		s.Layout = append(s.Layout, zone)
	}
	if rng.IntN(3) > 0 { // they join zone by zone
		slices.Sort(s.Layout)
	}
}

// Zone returns the zone of a peer, or "" without zones.
func (s Setup) Zone(number int) string {
	switch {
	case s.Zones == 0:
		return ""
	case number < len(s.Layout):
		return fmt.Sprint("zone", s.Layout[number])
	}
	return fmt.Sprint("zone", number%s.Zones)
}

// zone returns the live peers in the zone of a peer.
func (r *run) zone(number int) []Peer {
	return slices.DeleteFunc(slices.Clone(r.live), func(p Peer) bool { return r.Zone(p.Number) != r.Zone(number) })
}

// zoneSizes counts the live peers of each zone that has some.
func (r *run) zoneSizes() map[string]int {
	sizes := map[string]int{}
	for _, p := range r.live {
		sizes[r.Zone(p.Number)]++
	}
	return sizes
}

// liveExcept returns the live peers that are not victims.
func (r *run) liveExcept(victims ...Peer) []Peer {
	return slices.DeleteFunc(slices.Clone(r.live), func(p Peer) bool { return slices.Contains(victims, p) })
}

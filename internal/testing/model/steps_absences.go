package model

import (
	"context"
	"time"
)

// absenceKinds has the outage that passes the cluster's timers. Name says who is away.
func absenceKinds() []kind {
	return []kind{{name: "long outage", feature: absences, weight: 4, perform: (*run).longOutage,
		draw: func(g generator, s *Step) {
			if holders := g.holders(s.Item); len(holders) > 0 {
				s.Peer = oneOf(g.rng, holders...).Number
			}
			clusterWide(g, s)
			s.Name, s.For = oneOf(g.rng, "stopped peer", "isolated peer"), 11*time.Minute
			switch n := g.rng.IntN(100); { // a running peer costs CPU time for each simulated minute
			case n < 15:
				s.For = 65 * time.Minute
			case n < 50:
				s.Name, s.For = "all peers", oneOf(g.rng, 65*time.Minute, 25*time.Hour)
			}
		},
		possible: func(r *run, s Step) bool {
			_, live := r.peer(s.Peer)
			return live && r.options.SimulatedTime && r.taken(s.Kind) == 0 && r.exists(isStored)
		}}}
}

// longOutage does not wait for pending pins. It runs GC before the peers return, and at once after that. Time alone
// ends no promise but by an expiry.
func (r *run) longOutage(s Step) {
	r.heal()
	p, _ := r.peer(s.Peer)
	r.disturb()
	r.faulty = true
	switch s.Name {
	case "isolated peer":
		r.machines().Isolate(p)
	case "stopped peer":
		r.machines().Stop(p)
	default:
		for _, p := range r.live {
			r.machines().Stop(p)
		}
	}
	time.Sleep(s.For)
	r.try(func(ctx context.Context) error {
		return ignore(r.restAt(r.driver.Endpoint(r.liveExcept(p)[0]), Step{}).RepoGC(ctx, false))
	})
	r.heal()
	r.gc(s)
	r.result.Reached[stepPrefix+s.Kind]++
}

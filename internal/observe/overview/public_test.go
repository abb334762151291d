package overview

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

func TestPublicPeers(t *testing.T) {
	const none = api.ReachabilityNone
	for name, c := range map[string]struct {
		last    api.Reachability // of c; a and b are unreachable
		age     time.Duration
		healthy bool
	}{
		"none is reachable":         {none, relaySearch, false},
		"one may still get a relay": {none, relaySearch - time.Minute, true},
		"one is reachable":          {api.ReachabilityDirect, time.Hour, true},
		"one has a relay":           {api.ReachabilityRelayed, time.Hour, true},
		"one is unknown":            {api.ReachabilityUnknown, time.Hour, true},
		"one is private or older":   {"", 0, true},
	} {
		listed := 2
		run(t, func(w *world) {
			for i := range 2 {
				w.views[i].Report.Public = &api.PublicPeer{Reachability: none, Since: time.Now().Add(-time.Hour)}
				w.alerts = append(w.alerts, api.Alert{Name: api.AlertPublicUnreachable, Peer: w.members[i].ID})
			}
			if c.last != "" {
				w.views[2].Report.Public, listed = &api.PublicPeer{Reachability: c.last, Since: time.Now().Add(-c.age)}, 3
			}
		}, func(t *testing.T, _ *world, s *Service) {
			v, err := s.CheckHealth(caller.Self(t.Context()))
			if err != nil || v.Healthy() != c.healthy || !c.healthy && v.Problems[0].Name != api.ProblemNoPublicAccess ||
				len(v.Notices) != 2 || len(v.Public) != listed || v.Public[1].Peer != "b" || v.Public[1].PeerName != "b" {
				t.Errorf("%s: %+v, %v", name, v, err)
			}
		})
	}
}

func TestLostPeerIsNotListedAsReachable(t *testing.T) {
	run(t, func(w *world) {
		w.views[2].Report.Public = &api.PublicPeer{Reachability: api.ReachabilityDirect}
		w.down(2)
	}, func(t *testing.T, _ *world, s *Service) {
		if v, err := s.CheckHealth(caller.Self(t.Context())); err != nil || len(v.Public) > 0 {
			t.Errorf("%+v, %v", v.Public, err)
		}
	})
}

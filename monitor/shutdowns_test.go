package monitor

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// scripted is a cluster that a leads, with a member d whose reports the test sends.
type scripted struct {
	*net
	seq uint64
}

func (s *scripted) send(report api.PeerReport, to ...peer.ID) {
	s.seq++
	report.Peer, report.Seq = "d", s.seq
	for _, id := range to {
		_, _ = s.monitors[id].Receive(s.t.Context(), "d", report) // a follower answers no_leader
	}
}

func (s *scripted) repeat(report api.PeerReport) {
	for range 10 {
		s.send(report, "a")
		s.after(2 * time.Second)
	}
}

func TestShutdowns(t *testing.T) {
	stop := api.PeerReport{Process: 1, Stopping: true}
	noNode := api.PeerReport{Process: 2, NodeError: "no answer", NodeAway: true}
	stopWithoutNode := noNode
	stopWithoutNode.Stopping = true
	for name, test := range map[string]struct {
		open bool // since the start of the script
		run  func(*scripted)
	}{
		"an older peer tells only the leader": {true, func(s *scripted) { s.send(stop, "a") }},
		"the leader misses it":                {true, func(s *scripted) { s.send(stop, "b"); s.after(4 * time.Second) }},
		"its external node starts late":       {true, func(s *scripted) { s.send(stop, "a", "b"); s.repeat(noNode) }},
		"it stops again without a node": {true, func(s *scripted) {
			s.send(stop, "a", "b")
			s.repeat(noNode)
			s.send(stopWithoutNode, "a", "b")
		}},
		"refusals outlast its return": {true, func(s *scripted) {
			s.send(stop, "a", "b")
			s.do(func() { s.gone["d"] = time.Now() })
			s.after(time.Minute)
			s.send(noNode, "a")
			s.after(time.Second)
			s.do(func() { delete(s.gone, "d") })
		}},
		"its node was already down": {false, func(s *scripted) { s.repeat(noNode); s.send(stopWithoutNode, "a", "b") }},
		"a follower misses its return and crash": {false, func(s *scripted) {
			s.send(stop, "a", "b")
			s.do(func() { s.cut["b"] = true })
			s.repeat(api.PeerReport{Process: 2})
			s.after(time.Minute)
			s.do(func() { s.cut["b"] = false })
		}},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				s := &scripted{net: newNet(t, "a", "b")}
				s.leader = "a"
				defer s.run()()
				s.do(func() { s.members = append(s.members, "d"); s.add("d") })
				s.repeat(api.PeerReport{Process: 1})
				var want time.Time
				if test.open {
					want = time.Now()
				}
				test.run(s)
				for _, leader := range []peer.ID{"a", "b"} {
					s.do(func() { s.leader = leader })
					s.after(3 * time.Second)
					if view, _ := s.monitors[leader].Lookup("d"); !view.Stopped.Equal(want) {
						t.Errorf("for the leader %s it stopped at %s, want %s", string(leader), view.Stopped, want)
					}
				}
			})
		})
	}
}

func TestShutdownUnderAnOlderLeader(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newNet(t, "a", "b").monitors["a"]
		report := api.PeerReport{Peer: "b", Process: 1, Seq: 9, Stopping: true}
		m.storeDigest(api.Digest{Peers: []api.PeerView{{Report: report, State: api.PeerUp, Silent: time.Second}}}, time.Now())
		m.check(true)
		if view, _ := m.Lookup("b"); time.Since(view.Stopped) != time.Second {
			t.Errorf("it stopped at %s, want a second ago", view.Stopped)
		}
	})
}

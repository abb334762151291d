package monitor

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// net is a cluster of monitors that can be partitioned.
type net struct {
	t        *testing.T
	mu       sync.Mutex
	leader   peer.ID
	members  []peer.ID
	monitors map[peer.ID]*Monitor
	cut      map[peer.ID]bool
	broken   map[peer.ID]string    // NodeError
	gone     map[peer.ID]time.Time // when the process exited
	external bool                  // the nodes are external
	events   []string
	failures int
	began    time.Time
}

func newNet(t *testing.T, ids ...peer.ID) *net {
	n := &net{t: t, members: ids, monitors: map[peer.ID]*Monitor{}, cut: map[peer.ID]bool{},
		broken: map[peer.ID]string{}, gone: map[peer.ID]time.Time{}, began: time.Now()}
	for _, id := range ids {
		n.add(id)
	}
	return n
}

func (n *net) add(id peer.ID) {
	n.monitors[id] = New(Config{Self: id}, Deps{
		Sender: sender{n, id},
		Collect: func(context.Context) api.PeerReport {
			n.mu.Lock()
			defer n.mu.Unlock()
			return api.PeerReport{Name: "peer " + string(id), NodeError: n.broken[id], NodeAway: n.external && n.broken[id] != ""}
		},
		Leader: func() (peer.ID, bool) {
			n.mu.Lock()
			defer n.mu.Unlock()
			return n.leader, n.leader != ""
		},
		Members: func() []peer.ID {
			n.mu.Lock()
			defer n.mu.Unlock()
			return slices.Clone(n.members)
		},
		Refuses: func(id peer.ID) time.Duration {
			n.mu.Lock()
			defer n.mu.Unlock()
			if since, gone := n.gone[id]; gone {
				return time.Since(since)
			}
			return 0
		},
		Events: Events{
			StateChanged: func(view api.PeerView, before api.PeerState) {
				n.mu.Lock()
				defer n.mu.Unlock()
				n.events = append(n.events, fmt.Sprintf("%s: %s %s>%s", string(id), string(view.Report.Peer), before, view.State))
			},
			ReportFailed: func(error) {
				n.mu.Lock()
				defer n.mu.Unlock()
				n.failures++
			},
		},
	})
}

func (n *net) run() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, m := range n.monitors {
		running.Go(func() {
			if err := m.Run(ctx); err != nil {
				n.t.Error(err)
			}
		})
	}
	return func() { cancel(); running.Wait() }
}

// do changes the network under its lock.
func (n *net) do(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

// after waits for d and returns the new events.
func (n *net) after(d time.Duration) []string {
	time.Sleep(d)
	synctest.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	events := n.events
	n.events = nil
	slices.Sort(events)
	return events
}

func (n *net) expect(d time.Duration, want ...string) {
	n.t.Helper()
	if got := n.after(d); !slices.Equal(got, want) {
		n.t.Fatalf("after %s more: events %q, want %q", d, got, want)
	}
}

func (n *net) states(id peer.ID) string {
	out := ""
	for _, view := range n.monitors[id].View() {
		out += fmt.Sprintf("%s %s ", string(view.Report.Peer), view.State)
	}
	return out
}

func (n *net) expectStates(want string) {
	n.t.Helper()
	for _, id := range n.members {
		if got := n.states(id); got != want {
			n.t.Fatalf("%s sees %q, want %q", id, got, want)
		}
	}
}

type sender struct {
	n    *net
	from peer.ID
}

func (s sender) Report(ctx context.Context, to peer.ID, report api.PeerReport) (api.Digest, error) {
	s.n.mu.Lock()
	gone := s.n.cut[s.from] || s.n.cut[to]
	m := s.n.monitors[to]
	s.n.mu.Unlock()
	if gone {
		return api.Digest{}, api.Errorf(api.CodeUnavailable, "%s does not reach %s", s.from, to)
	}
	return m.Receive(ctx, s.from, report)
}

func bubble(t *testing.T, f func(t *testing.T)) { synctest.Test(t, f) }

func TestStates(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, "a", "b", "c")
		defer n.run()()
		n.expect(5 * time.Second) // no leader, no events
		n.do(func() { n.leader = "a" })
		n.expect(500*time.Millisecond, "a: a >suspect", "a: a suspect>up", "a: b >suspect", "a: b suspect>up",
			"a: c >suspect", "a: c suspect>up")
		n.after(2 * time.Second)
		n.expectStates("a up b up c up ")
		if view := n.monitors["c"].View()[1]; view.Report.Name != "peer b" {
			t.Fatalf("c knows of b: %+v", view)
		}
		n.do(func() { n.cut["b"] = true })
		n.expect(2900 * time.Millisecond)
		n.expect(2500*time.Millisecond, "a: b up>suspect")
		n.expect(3000*time.Millisecond, "a: b suspect>down")
		n.expect(time.Hour)
		if got, want := n.states("c"), "a up b down c up "; got != want {
			t.Fatalf("c sees %q, want %q", got, want)
		}
		// One report is not enough to be up again, two are.
		n.do(func() { n.cut["b"] = false })
		n.expect(2100 * time.Millisecond)
		n.expect(2000*time.Millisecond, "a: b down>up")
	})
}

func TestFlapping(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, "a", "b")
		n.leader = "a"
		defer n.run()()
		n.after(3 * time.Second)
		var events []string
		for range 100 { // one report comes through every eight seconds
			n.do(func() { n.cut["b"] = true })
			events = append(events, n.after(6*time.Second)...)
			n.do(func() { n.cut["b"] = false })
			events = append(events, n.after(2*time.Second)...)
		}
		if len(events) > 3 {
			t.Fatalf("a peer that flaps made %d events: %q", len(events), events)
		}
		if view := n.monitors["a"].View()[1]; view.State == api.PeerUp {
			t.Fatalf("a peer that flaps is %+v", view)
		}
		n.expect(5*time.Second, "a: b down>up")
	})
}

func TestBrokenNode(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, "a", "b")
		n.leader = "a"
		defer n.run()()
		n.after(3 * time.Second)
		n.do(func() { n.broken["a"], n.broken["b"] = "disk is gone", "disk is gone" })
		n.expect(3*time.Second, "a: a up>suspect", "a: b up>suspect")
		n.expect(time.Hour)
		n.do(func() { n.broken["a"], n.broken["b"] = "", "" })
		n.expect(5*time.Second, "a: a suspect>up", "a: b suspect>up")
	})
}

// A node starts some time after its peer's first report. One good report suffices the first time;
// later recoveries need more.
func TestStartingNode(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, "a", "b")
		n.leader, n.broken["a"], n.broken["b"] = "a", "not open", "not open"
		defer n.run()()
		n.expect(3*time.Second, "a: a >suspect", "a: b >suspect")
		n.do(func() { n.broken["a"], n.broken["b"] = "", "" })
		for _, id := range []peer.ID{"a", "b"} {
			if err := n.monitors[id].Report(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		n.expect(0, "a: a suspect>up", "a: b suspect>up")
		n.do(func() { n.broken["b"] = "broken" })
		n.expect(3*time.Second, "a: b up>suspect")
		n.do(func() { n.broken["b"] = "" })
		n.expect(1500 * time.Millisecond)
		n.expect(3*time.Second, "a: b suspect>up")
	})
}

func TestLeaderChange(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, "a", "b", "c", "d")
		n.leader = "a"
		n.cut["d"] = true
		defer n.run()()
		n.after(time.Minute)
		n.do(func() { n.leader, n.cut["a"] = "b", true })
		// The others report at once; d stays down without an event.
		n.expect(200 * time.Millisecond)
		if got, want := n.states("b"), "a up b up c up d down "; got != want {
			t.Fatalf("the new leader sees %q, want %q", got, want)
		}
		if got, want := n.states("c"), n.states("b"); got != want {
			t.Fatalf("a follower sees %q, want %q", got, want)
		}
		// The old leader gets all of DownAfter.
		n.expect(7500 * time.Millisecond)
		n.expect(500*time.Millisecond, "b: a up>down")
		if _, err := n.monitors["a"].Receive(context.Background(), "b", api.PeerReport{Peer: "b"}); api.CodeOf(err) != api.CodeNoLeader {
			t.Fatalf("a report to the old leader: %v", err)
		}
		if n.failures == 0 {
			t.Fatal("ReportFailed was not called for the old leader")
		}
	})
}

func TestPeerThatNeverReports(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, "a", "b")
		n.cut["b"], n.leader = true, "a"
		defer n.run()()
		n.expect(7900*time.Millisecond, "a: a >suspect", "a: a suspect>up", "a: b >suspect")
		n.expect(200*time.Millisecond, "a: b suspect>down")
	})
}

func TestMembership(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, "a", "b", "c")
		n.members, n.leader = []peer.ID{"a", "b"}, "a"
		defer n.run()()
		n.after(time.Second)
		changed := n.monitors["a"].Changed()
		n.do(func() { n.members = []peer.ID{"a", "b", "c"} })
		n.expect(3*time.Second, "a: c >suspect", "a: c suspect>up")
		select {
		case <-changed:
		default:
			t.Fatal("Changed did not signal the new peer")
		}
		n.after(2 * time.Second)
		n.expectStates("a up b up c up ")
		n.do(func() { n.members = []peer.ID{"a", "c"} })
		n.expect(3 * time.Second)
		n.expectStates("a up c up ")
	})
}

func TestReceiveRefuses(t *testing.T) {
	n := newNet(t, "a", "b")
	n.leader = "a"
	for _, c := range []struct {
		name         string
		from, report peer.ID
		want         api.Code
	}{
		{"own report", "b", "b", ""},
		{"about another peer", "b", "a", api.CodeForbidden},
		{"about nobody", "b", "", api.CodeForbidden},
		{"from a stranger", "x", "x", api.CodeForbidden},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := n.monitors["a"].Receive(t.Context(), c.from, api.PeerReport{Peer: c.report})
			if api.CodeOf(err) != c.want {
				t.Fatalf("got %v, want code %q", err, c.want)
			}
		})
	}
	if got, want := n.states("a"), "a suspect b up "; got != want {
		t.Fatalf("after all: %q, want %q", got, want)
	}
}

// A suspended leader does not mistake its own pause for the others' silence.
func TestSuspendedLeader(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, "a", "b")
		n.leader = "a"
		m := n.monitors["a"]
		report := func(id peer.ID) {
			if _, err := m.Receive(t.Context(), id, api.PeerReport{Peer: id}); err != nil {
				t.Fatal(err)
			}
		}
		report("a")
		report("b")
		look := func() {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.discountPause(time.Now())
			m.checkTimeouts(true, n.members, time.Now())
		}
		look()
		time.Sleep(time.Minute)
		look()
		if got, want := n.states("a"), "a up b up "; got != want {
			t.Fatalf("after a sleep: %q, want %q", got, want)
		}
		for range 100 {
			time.Sleep(pollInterval)
			look()
		}
		if got, want := n.states("a"), "a down b down "; got != want {
			t.Fatalf("after silence: %q, want %q", got, want)
		}
	})
}

// Without a leader the cached view expires, and the times of the last reports do not advance.
func TestNoLeaderAnyMore(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, "a", "b", "c")
		n.leader = "a"
		if _, ever := n.monitors["c"].Confirmed(); ever {
			t.Error("before the first report a leader has confirmed it")
		}
		defer n.run()()
		n.after(6 * time.Second)
		heard := func() []time.Time {
			var out []time.Time
			for _, view := range n.monitors["c"].View() {
				out = append(out, time.Now().Add(-view.Silent))
			}
			return out
		}
		before := heard()
		n.do(func() { n.leader, n.cut["a"], n.cut["b"] = "", true, true })
		n.after(4 * time.Second)
		if got, want := n.states("c"), "a up b up c up "; got != want {
			t.Errorf("soon after: %q, want %q", got, want)
		}
		n.after(6 * time.Second)
		for _, id := range []peer.ID{"a", "c"} { // the former leader and a follower
			if got, want := n.states(id), "a unknown b unknown c unknown "; got != want {
				t.Errorf("%s sees %q, want %q", id, got, want)
			}
		}
		if got := heard(); !slices.Equal(got, before) {
			t.Errorf("the last reports came at %v, and then at %v", before, got)
		}
		if age, ever := n.monitors["c"].Confirmed(); !ever || age < 10*time.Second || age > 13*time.Second {
			t.Errorf("a leader confirmed it %s ago, %v", age, ever)
		}
		// A new leader starts from the last view, not from "unknown".
		n.do(func() { n.leader, n.cut["b"] = "c", false })
		n.after(100 * time.Millisecond)
		if got, want := n.states("c"), "a up b up c up "; got != want {
			t.Errorf("the new leader begins with %q, want %q", got, want)
		}
		if age, _ := n.monitors["c"].Confirmed(); age != 0 {
			t.Errorf("a leader waits for itself for %s", age)
		}
	})
}

// A peer that refuses connections is down after RefusedAfter. One that is only silent gets all of
// DownAfter.
func TestRefusedPeer(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, "a", "b", "c")
		n.leader = "a"
		defer n.run()()
		n.after(3 * time.Second)
		n.do(func() { n.cut["b"], n.cut["c"], n.gone["b"] = true, true, time.Now() })
		n.expect(2900 * time.Millisecond)
		n.expect(200*time.Millisecond, "a: b up>down")
		if view := n.monitors["a"].View()[1]; !view.Refuses {
			t.Errorf("the reason is missing: %+v", view)
		}
		n.expect(1900*time.Millisecond, "a: c up>suspect")
		n.expect(3000*time.Millisecond, "a: c suspect>down")
		if view := n.monitors["a"].View()[2]; view.Refuses {
			t.Errorf("a silent peer does not refuse: %+v", view)
		}
		n.expect(time.Hour)
		n.do(func() { n.cut["b"] = false; delete(n.gone, "b") })
		n.expect(5*time.Second, "a: b down>up")
	})
}

// A peer whose process is back gets the normal time to report. A peer that has long been down stays
// down until it reports.
func TestProcessIsBack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, "a", "b")
		n.leader = "a"
		defer n.run()()
		n.after(3 * time.Second)
		crash := func(after time.Duration, events ...string) {
			t.Helper()
			n.do(func() { n.cut["b"], n.gone["b"] = true, time.Now() })
			n.expect(after, events...)
			n.do(func() { delete(n.gone, "b") })
		}
		crash(4*time.Second, "a: b up>down")
		n.expect(100*time.Millisecond, "a: b down>suspect")
		n.expect(2*time.Second + 500*time.Millisecond)
		n.expect(2*time.Second, "a: b suspect>down") // silent for eight seconds now
		n.do(func() { n.cut["b"] = false })
		n.expect(5*time.Second, "a: b down>up")
		crash(time.Minute, "a: b up>down")
		n.expect(time.Minute)
	})
}

// A peer that shut down cleanly gets all of DownAfter to restart. That includes the leader, which
// notifies its successors.
func TestStoppedPeer(t *testing.T) {
	for _, leader := range []peer.ID{"a", "b"} {
		bubble(t, func(t *testing.T) {
			n := newNet(t, "a", "b")
			n.leader = leader
			run := func(m *Monitor) (stop func()) {
				ctx, cancel := context.WithCancel(t.Context())
				var running sync.WaitGroup
				running.Go(func() { _ = m.Run(ctx) }) // always nil
				return func() { cancel(); running.Wait() }
			}
			defer run(n.monitors["a"])()
			stop := run(n.monitors["b"])
			n.after(5 * time.Second)
			stop()
			n.do(func() { n.leader, n.cut["b"], n.gone["b"] = "a", true, time.Now() })
			if got := n.after(5900 * time.Millisecond); slices.Contains(got, "a: b up>down") {
				t.Errorf("while %s led, b stopped, and was soon called down: %q", leader, got)
			}
			if got := n.after(2200 * time.Millisecond); len(got) != 1 {
				t.Errorf("while %s led, b stopped, and after its time: %q", leader, got)
			}
		})
	}
}

// A down peer keeps its state and Since across a leader change.
func TestRefusedUnderNextLeader(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, "a", "b", "c")
		n.leader = "a"
		defer n.run()()
		n.after(3 * time.Second)
		n.do(func() { n.cut["c"], n.gone["c"] = true, time.Now() })
		n.expect(5*time.Second, "a: c up>down")
		since := n.monitors["a"].View()[2].Since
		n.do(func() { n.leader = "b"; delete(n.gone, "c") }) // the new leader has not probed it yet
		n.expect(2 * time.Second)
		n.do(func() { n.gone["c"] = time.Now() })
		n.expect(4 * time.Second)
		n.do(func() { delete(n.gone, "c") }) // one probe fails
		n.expect(time.Minute)
		if view := n.monitors["b"].View()[2]; view.State != api.PeerDown || !view.Since.Equal(since) {
			t.Errorf("down since %s became %+v", since, view)
		}
		// A dead leader is detected as fast as any other peer.
		n.do(func() { n.leader, n.cut["b"], n.gone["b"] = "a", true, time.Now().Add(-time.Second) })
		n.expect(2500*time.Millisecond, "a: b up>down")
	})
}

// A peer whose external node stays away is lost, also under the next leader. A peer whose embedded
// node starts slowly is not.
func TestExternalNodeDown(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, "a", "b", "c")
		n.leader = "a"
		stop := n.run()
		defer stop()
		n.after(10 * time.Second)
		state := func(at peer.ID) api.PeerState { return n.monitors[at].View()[2].State }
		for _, apart := range []bool{false, true} {
			n.do(func() { n.external, n.broken["c"] = apart, "no answer" })
			n.after(5 * time.Second)
			if got := state("a"); got != api.PeerSuspect {
				t.Errorf("after five seconds it is %s", got)
			}
			n.after(15 * time.Second)
			if got := state("a"); got.Lost() != apart {
				t.Errorf("state after twenty seconds is %s; external node: %v", got, apart)
			}
			if apart {
				n.do(func() { n.leader = "b" })
				for range 20 {
					n.after(time.Second)
					if got := state("b"); got != api.PeerNodeDown {
						t.Fatalf("to another leader it is %s", got)
					}
				}
			}
			n.do(func() { n.broken["c"] = "" })
			n.after(10 * time.Second)
			if got := state(n.leader); got != api.PeerUp {
				t.Errorf("when its node is back it is %s", got)
			}
		}
	})
}

// Reports can be reordered. A shutdown report is final for its process, and the next process is
// accepted at once although its sequence restarts.
func TestLateReports(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, "a", "b", "c")
		n.leader = "a"
		defer n.run()()
		n.after(3 * time.Second)
		process := func(id uint64) func(seq uint64, name string, stopping bool) {
			return func(seq uint64, name string, stopping bool) {
				t.Helper()
				report := api.PeerReport{Peer: "d", Name: name, Process: id, Seq: seq, Stopping: stopping}
				for _, to := range []peer.ID{"a", "c"} { // c leads next
					if _, err := n.monitors[to].Receive(t.Context(), "d", report); err != nil && api.CodeOf(err) != api.CodeNoLeader {
						t.Fatal(err)
					}
				}
			}
		}
		expect := func(leader peer.ID, name string, stopping bool) {
			t.Helper()
			if got := n.monitors[leader].View()[3].Report; got.Name != name || got.Stopping != stopping {
				t.Fatalf("%s goes by %q (stopping: %t), want %q (%t)", leader, got.Name, got.Stopping, name, stopping)
			}
		}
		n.do(func() {
			n.members = append(n.members, "d")
			n.add("d") // not running; the test sends its reports
		})
		first, second := process(7), process(3)
		first(1, "one", false)
		first(3, "three", false)
		first(2, "two", false)
		expect("a", "three", false)
		first(5, "goodbye", true)
		first(4, "four", false)
		first(6, "asked for meanwhile", false)
		expect("a", "goodbye", true)
		n.after(2500 * time.Millisecond) // c receives the view
		n.do(func() { n.leader = "c" })
		n.after(200 * time.Millisecond)
		expect("c", "goodbye", true)
		first(7, "later still", false)
		expect("c", "goodbye", true)
		second(1, "restarted", false)
		expect("c", "restarted", false)
		first(8, "the last of all", false)
		expect("c", "restarted", false)
	})
}

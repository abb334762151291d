package proving

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// accuse makes a peer report failed challenges.
func (w *world) accuse(by peer.ID, doubts ...api.Doubt) {
	view := api.PeerView{State: api.PeerUp, Report: api.PeerReport{Peer: by}}
	for _, doubt := range doubts {
		view.Report.Conditions = append(view.Report.Conditions, api.Condition{Name: api.AlertUnproven, Subject: doubt.Subject()})
	}
	w.view = append(w.view, view)
}

// examine runs the leader's examiner on m.
func (m *member) examine(t *testing.T) (end func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		m.Examine(ctx)
	}()
	return func() { cancel(); <-done }
}

// The leader distrusts a copy only after it fails the leader's own challenges repeatedly. A peer
// that is unreachable or does not claim the pin does not fail, and passing restores trust.
func TestExamine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a, b, c := w.members[0], w.members[1], w.members[2]
		w.accuse(c.id, api.Doubt{Peer: b.id, Cid: w.pin.Cid}, api.Doubt{Peer: a.id, Cid: w.pin.Cid})
		defer a.examine(t)()
		after := func(d time.Duration, what string, want int) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			if doubts := a.deps.Peers.Doubts(); len(doubts) != want {
				t.Errorf("%s: %+v", what, doubts)
			}
		}
		after(time.Hour, "all have it", 0)
		b.setAway(true)
		after(3*time.Hour, "one is away", 0)
		b.setAway(false)
		b.mu.Lock()
		b.status = api.StatusPinning
		b.mu.Unlock()
		after(time.Hour, "one does not say that it has it", 0)
		b.mu.Lock()
		b.status, b.evades = api.StatusPinned, true
		b.mu.Unlock()
		after(3*time.Minute, "it failed some challenges", 0)
		after(5*time.Minute, "it failed many", 1)
		b.setAway(true)
		after(10*time.Minute, "it still did when it went away", 1)
		b.setAway(false)
		b.mu.Lock()
		b.evades = false
		b.mu.Unlock()
		after(3*time.Minute, "it showed it once or twice", 1)
		after(5*time.Minute, "it showed it often", 0)
	})
}

// A new leader rechecks its predecessor's doubts without new reports, and lists them as suspects
// from the start.
func TestExamineInherited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a, b, c := w.members[0], w.members[1], w.members[2]
		b.evades = true
		last := []api.Doubt{{Peer: b.id, Cid: w.pin.Cid}, {Peer: a.id, Cid: w.pin.Cid}}
		w.view = []api.PeerView{{State: api.PeerUp, Report: api.PeerReport{Peer: c.id, Doubts: last}}}
		defer a.examine(t)()
		synctest.Wait()
		expect := func(when string, suspected, honest bool, doubted int) {
			t.Helper()
			synctest.Wait()
			others := a.deps.Peers
			if others.Suspected(w.pin.Cid, []peer.ID{b.id}) != suspected || others.Suspected(w.pin.Cid, []peer.ID{a.id}) != honest || len(others.Doubts()) != doubted {
				t.Errorf("%s: %+v", when, others.Doubts())
			}
		}
		expect("at first", true, true, 0)
		time.Sleep(time.Minute)
		expect("after one challenge", true, true, 0)
		time.Sleep(7 * time.Minute)
		expect("after some", true, false, 1)
		b.mu.Lock()
		b.evades = false
		b.mu.Unlock()
		time.Sleep(7 * time.Minute)
		expect("when it is shown again", true, false, 0)
		time.Sleep(7 * time.Minute)
		expect("when it was shown often", false, false, 0)
	})
}

// The leader's other loops may run before its examiner has started, in any of its terms.
func TestSuspectedBeforeTheExaminerStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a, b, c := w.members[0], w.members[1], w.members[2]
		for term := range 2 {
			w.view = []api.PeerView{{State: api.PeerUp, Report: api.PeerReport{Peer: c.id, Doubts: []api.Doubt{{Peer: b.id, Cid: w.pin.Cid}}}}}
			if !a.deps.Peers.Suspected(w.pin.Cid, []peer.ID{b.id}) {
				t.Errorf("term %d: the former leader's report is ignored", term)
			}
			w.view = nil
			a.examine(t)()
		}
	})
}

// A peer that lost everything is challenged for its other pins too, and the suspect list stays bounded.
func TestExamineMany(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a, b := w.members[0], w.members[1]
		for n := range 100 {
			data := fmt.Append(nil, "content ", n)
			hash, err := multihash.Sum(data, multihash.SHA2_256, -1)
			if err != nil {
				t.Fatal(err)
			}
			pin := w.pin
			pin.Cid = api.NewCid(cid.NewCidV1(cid.Raw, hash))
			a.blocks[pin.Cid.Cid] = data
			if _, err := w.state.Apply(uint64(n)+2, [][]byte{state.PinCommand{Pin: pin, At: time.Now()}.Encode()}); err != nil {
				t.Fatal(err)
			}
		}
		b.evades = true
		w.accuse(a.id, api.Doubt{Peer: b.id, Cid: w.pin.Cid})
		defer a.examine(t)()
		time.Sleep(2 * time.Hour)
		synctest.Wait()
		doubts := a.deps.Peers.Doubts()
		if len(doubts) != maxSuspects || slices.ContainsFunc(doubts, func(d api.Doubt) bool { return d.Peer != b.id }) {
			t.Errorf("%d doubts: %+v", len(doubts), doubts)
		}
	})
}

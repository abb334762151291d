package cluster

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// A leader failed after it removed a peer from the pinset, but before it removed it from Raft.
func TestHalfARemovalIsFinished(t *testing.T) {
	w := newWorld(t, 4, nil)
	w.propose(state.RemoveMemberCommand{ID: testPeer(3)}.Encode())
	w.cluster.leader.Balance(t.Context(), time.Now())
	if slices.ContainsFunc(w.members, func(m api.RaftMember) bool { return m.ID == testPeer(3) }) || len(w.members) != 3 {
		t.Errorf("members %v", w.members)
	}
}

func TestRolesAndForce(t *testing.T) {
	w := newWorld(t, 3, nil)
	set := func(i int, role api.Role) error {
		return w.cluster.SetRole(t.Context(), api.RoleRequest{Peer: testPeer(i), Role: role})
	}
	w.setState(2, api.PeerDown)
	if err := set(1, api.RoleLearner); !errors.Is(err, api.ErrInvalid) {
		t.Errorf("a demotion that costs the quorum: %v", err)
	}
	if err := w.cluster.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(1)}); !errors.Is(err, api.ErrInvalid) {
		t.Errorf("a removal that costs the quorum: %v", err)
	}
	if err := set(2, api.RoleLearner); err != nil || w.members[2].Voter {
		t.Errorf("the dead one keeps its vote: %v", err)
	}
	if err := set(2, api.RoleVoter); api.CodeOf(err) != api.CodeConflict {
		t.Errorf("a dead peer is promoted: %v", err)
	}
	if err := set(2, "king"); !errors.Is(err, api.ErrInvalid) {
		t.Errorf("an unknown role: %v", err)
	}
	if err := set(9, api.RoleAuto); !errors.Is(err, api.ErrNotFound) {
		t.Errorf("an unknown peer: %v", err)
	}
	w.setState(2, api.PeerUp)
	if err := set(2, api.RoleVoter); err != nil || !w.members[2].Voter {
		t.Errorf("promote: %v", err)
	}
	if member, _, _ := w.state.Member(testPeer(2)); member.Role != api.RoleVoter {
		t.Errorf("the wish is %q", member.Role)
	}
	w.setState(2, api.PeerDown)
	if err := w.cluster.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(1), Force: true}); err != nil || len(w.members) != 2 {
		t.Errorf("a forced removal: %v", err)
	}
}

// A leader that is cut off lacks the members that its successor has admitted, so its "not found" must not reach the client.
func TestDeposedLeaderDeniesNoMember(t *testing.T) {
	joined := testPeer(3)
	for name, ask := range map[string]func(*world) error{
		"remove": func(w *world) error {
			return w.cluster.RemovePeer(w.t.Context(), api.RemoveRequest{Peer: joined, Force: true})
		},
		"set the role": func(w *world) error {
			return w.cluster.SetRole(w.t.Context(), api.RoleRequest{Peer: joined, Role: api.RoleAuto})
		},
		"transfer": func(w *world) error { return w.cluster.TransferLeadership(w.t.Context(), joined) },
		"drain": func(w *world) error {
			_, err := w.cluster.Drain(caller.Self(w.t.Context()), api.DrainRequest{Peer: joined})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 4, nil)
				all := w.members
				w.members = all[:3]
				w.deposed = func() { w.members = all }
				if err := ask(w); err != nil {
					t.Errorf("the peer was a member by then: %v", err)
				}
			})
		})
	}
}

// A new leader does not know the others' states yet. That does not block the removal of a leaving
// peer, such as the previous leader.
func TestRemovalAtOnce(t *testing.T) {
	slow.Test(t)
	w := newWorld(t, 3, nil)
	w.mu.Lock()
	w.view = w.view[:1]
	w.mu.Unlock()
	if err := w.cluster.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(1)}); err != nil {
		t.Error(err)
	}
}

// A learner without the pinset is not promoted, however few entries it lacks, because it would
// delay writes. One that keeps up under load is, although it is never fully current.
func TestLearnerCatchesUpFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2, nil)
		w.members[1].Voter = false
		learner := testPeer(1)
		led := time.Now()
		write := func() {
			w.propose(state.CreateTokenCommand{ExpiresAt: led.Add(time.Hour)}.Encode())
		}
		step := func(applied func() uint64) bool {
			for range 30 {
				write()
				w.mu.Lock()
				w.applied[learner] = applied()
				w.mu.Unlock()
				w.cluster.leader.Balance(t.Context(), led)
				time.Sleep(500 * time.Millisecond)
			}
			return w.members[1].Voter
		}
		if step(func() uint64 { return 1 }) {
			t.Error("it votes, and has the first entry only")
		}
		if err := w.cluster.SetRole(t.Context(), api.RoleRequest{Peer: learner, Role: api.RoleVoter}); api.CodeOf(err) != api.CodeConflict {
			t.Errorf("it is promoted by hand: %v", err)
		}
		if !step(func() uint64 { return w.index - 4 }) {
			t.Error("it is 2 s behind, and does not vote")
		}
	})
}

// A peer that has just died is still listed as up.
func TestSilentLearnerIsNotPromoted(t *testing.T) {
	w := newWorld(t, 3, nil)
	w.members[2].Voter = false
	learner := testPeer(2)
	w.others[learner].err = errSilent
	w.cluster.leader.Balance(t.Context(), time.Now())
	err := w.cluster.SetRole(t.Context(), api.RoleRequest{Peer: learner, Role: api.RoleVoter})
	if member, _, _ := w.state.Member(learner); api.CodeOf(err) != api.CodeConflict || w.members[2].Voter || member.Role == api.RoleVoter {
		t.Fatalf("the promotion returns %v; the peer is %+v with the role %q", err, w.members[2], member.Role)
	}
	w.others[learner].err = nil
	if w.cluster.leader.Balance(t.Context(), time.Now()); !w.members[2].Voter {
		t.Error("it answers again, and does not vote")
	}
}

func TestSilentLearnerDelaysNoOther(t *testing.T) {
	for silent, other := range map[int]int{2: 3, 3: 2} {
		w := newWorld(t, 4, nil)
		w.members[silent].Voter, w.members[other].Voter = false, false
		w.others[testPeer(silent)].err = errSilent
		if w.cluster.leader.Balance(t.Context(), time.Now()); w.members[silent].Voter || !w.members[other].Voter {
			t.Errorf("peer %d is silent, and the members are %v", silent, w.members)
		}
	}
}

// Of four voters one is demoted, but not while the other three would lack a quorum.
func TestDemotionNeedsVotersThatAnswer(t *testing.T) {
	w := newWorld(t, 4, nil)
	for _, silence := range []error{errSilent, nil} {
		for _, other := range w.others {
			other.err = silence
		}
		w.cluster.leader.Balance(t.Context(), time.Now())
		if demoted := slices.ContainsFunc(w.members, func(m api.RaftMember) bool { return !m.Voter }); demoted != (silence == nil) {
			t.Fatalf("the others answer with %v, and the members are %v", silence, w.members)
		}
	}
}

// A transfer to an unsuitable peer is refused at once with the reason. A failed attempt gives its reason
// too.
func TestTransferLeadershipSaysWhyNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 5, nil)
		var asked []peer.ID
		stubborn := api.Errorf(api.CodeConflict, "did not take over")
		w.transfer = func(to peer.ID) error {
			asked = append(asked, to)
			if to == testPeer(4) {
				return stubborn
			}
			return nil
		}
		w.applied = map[peer.ID]uint64{testPeer(3): w.state.Applied()}
		w.members[1].Voter = false
		w.setState(2, api.PeerDown)
		if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), api.PinOptions{})); err != nil {
			t.Fatal(err)
		}
		// The leader checks every peer's progress.
		if err := w.cluster.SetRole(t.Context(), api.RoleRequest{Peer: testPeer(4), Role: api.RoleVoter}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		began := time.Now()
		for i, want := range map[int]string{1: "not a voter", 2: "not up", 3: "behind", 4: "did not take over", 9: "not a peer"} {
			err := w.cluster.TransferLeadership(t.Context(), testPeer(i))
			if err == nil || !strings.Contains(err.Error(), want) || api.CodeOf(err) == api.CodeUnavailable {
				t.Errorf("to peer %d: %v, want %q", i, err, want)
			}
		}
		if len(asked) != 1 || asked[0] != testPeer(4) || time.Since(began) != 0 {
			t.Errorf("asked %v, and took %s", asked, time.Since(began))
		}
		w.applied = nil
		if err := w.cluster.TransferLeadership(t.Context(), testPeer(3)); err != nil {
			t.Error(err)
		}
		// A leader that is being removed finds a successor. It is the pin's only holder.
		asked = nil
		w.members[3], w.members[4] = w.members[4], w.members[3]
		if err := w.cluster.leader.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(0), Force: true}); api.CodeOf(err) != api.CodeNoLeader || len(asked) != 2 || asked[1] != testPeer(3) {
			t.Errorf("handed over: %v, asked %v", err, asked)
		}
	})
}

// A leader that is being removed retries, a limited number of times, a transfer that a stalled disk made
// fail.
func TestLeavingLeaderRetriesTransfer(t *testing.T) {
	for stalls, want := range map[int]api.Code{3: api.CodeNoLeader, 1000: api.CodeConflict} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 3, nil)
			asked := 0
			w.transfer = func(peer.ID) error {
				if asked++; asked <= stalls {
					return api.Errorf(api.CodeConflict, "did not take over")
				}
				return nil
			}
			time.Sleep(time.Minute) // it is not a new leader
			if err := w.cluster.leader.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(0)}); api.CodeOf(err) != want || asked > 6 {
				t.Errorf("with %d stalls: %v, after %d were asked", stalls, err, asked)
			}
		})
	}
}

// The first reports to a new leader predate its first entry. It waits for one more round before it
// considers a peer to lag.
func TestNewLeaderWaitsForReports(t *testing.T) {
	for name, ask := range map[string]func(*world) error{
		"transfer": func(w *world) error { return w.cluster.TransferLeadership(w.t.Context(), testPeer(1)) },
		"promote": func(w *world) error {
			return w.cluster.SetRole(w.t.Context(), api.RoleRequest{Peer: testPeer(2), Role: api.RoleVoter})
		},
		"leave": func(w *world) error {
			err := w.cluster.leader.RemovePeer(w.t.Context(), api.RemoveRequest{Peer: testPeer(0)})
			if errors.Is(err, api.ErrNoLeader) { // it has handed over
				return nil
			}
			return err
		},
	} {
		for reports, want := range map[time.Duration]api.Code{2 * time.Second: "", time.Minute: api.CodeConflict} {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 3, nil)
				w.transfer = func(peer.ID) error { return nil }
				w.members[2].Voter = false
				w.applied = map[peer.ID]uint64{testPeer(1): w.index - 1, testPeer(2): w.index - 1}
				w.cluster.leader.Begin()
				defer time.AfterFunc(reports, func() {
					w.mu.Lock()
					defer w.mu.Unlock()
					w.applied = nil
				}).Stop()
				began := time.Now()
				if err := ask(w); api.CodeOf(err) != want || time.Since(began) > 6*time.Second {
					t.Errorf("%s, with reports after %s: %v after %s", name, reports, err, time.Since(began))
				}
			})
		}
	}
}

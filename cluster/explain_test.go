package cluster

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Explain gives the reason for every peer, holder or not.
func TestExplain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 4, time.Minute, nil)
		f.tag("ssd", "ssd", "hdd", "hdd")
		f.down(3)
		time.Sleep(time.Hour)
		if _, err := f.cluster.Pin(t.Context(), pinRequest(testCid(0), api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2, Require: []string{"disk=ssd"}})); err != nil {
			t.Fatal(err)
		}
		f.tag("ssd", "hdd")
		explain := func() (api.Explanation, string) {
			t.Helper()
			e, err := f.cluster.Explain(t.Context(), testCid(0))
			if err != nil || len(e.Peers) != 4 {
				t.Fatalf("%+v, %v", e, err)
			}
			text := e.Summary
			for _, p := range e.Peers {
				text += "\n" + p.PeerName + ": " + p.Why + " / " + p.Does
			}
			return e, text
		}
		e, text := explain()
		if !e.Peers[0].Allocated || !e.Peers[1].Allocated || e.Peers[2].Allocated || e.Peers[3].Score != 0 {
			t.Errorf("order: %+v", e.Peers)
		}
		for _, part := range []string{"0 of its 2 holders have every block", "kept: it was chosen before, and is up / is searching for it; no block has arrived yet",
			"kept: its tags do not meet the pin's constraints, but too few peers do",
			"not chosen: its tags do not meet the pin's require or avoid constraints / nothing: other peers hold it", "not usable: it is down"} {
			if !strings.Contains(text, part) {
				t.Errorf("no %q in\n%s", part, text)
			}
		}
		time.Sleep(time.Minute)
		if _, text = explain(); !strings.Contains(text, "2 of its 2 holders have every block") {
			t.Errorf("when they have it: %s", text)
		}
		next := time.Now().Add(5 * time.Minute)
		f.tracker.statusOf = func(api.Cid) (api.PinInfoShort, bool) {
			return api.PinInfoShort{Status: api.StatusPinError, Error: "nobody has it", Reason: api.ReasonNoProviders, AttemptCount: 3, NextAttempt: &next}, true
		}
		if _, text = explain(); !strings.Contains(text, "has no complete copy, after 3 attempts: nobody has it (no_providers); next attempt 5 minutes from now") {
			t.Errorf("when one failed: %s", text)
		}
		if _, err := f.cluster.Explain(t.Context(), testCid(1)); api.CodeOf(err) != api.CodeNotFound {
			t.Errorf("of no pin: %v", err)
		}
	})
}

// A partial pin is not described as keeping every block.
func TestExplainModes(t *testing.T) {
	f := newFetchWorld(t, 2, 0, nil)
	for i, test := range []struct {
		mode api.PinMode
		want string
	}{{api.ModeDirect, "its one block"}, {"recursive-2", "every block down to depth 2"}, {api.ModeRecursive, "every block"}} {
		options := factors(1, 1)
		options.Mode = test.mode
		f.have(i, options, 1)
		e, err := f.cluster.Explain(t.Context(), testCid(i))
		if err != nil || e.Summary != "1 of its 1 holder has "+test.want || e.Peers[0].Does != "has "+test.want {
			t.Errorf("%s: %+v, %v", test.mode, e, err)
		}
	}
}

func TestExplainHolderThatIsDown(t *testing.T) {
	f := newFetchWorld(t, 3, 0, nil)
	f.have(1, factors(1, 2), 1, 2)
	f.down(1)
	explanation, err := f.cluster.Explain(t.Context(), testCid(1))
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range explanation.Peers {
		if up, down := strings.Contains(p.Why, "is up"), strings.Contains(p.Why, "is down"); up != (p.Peer == testPeer(2)) || down != (p.Peer == testPeer(1)) {
			t.Errorf("%s: %s", p.PeerName, p.Why)
		}
	}
	if err := f.cluster.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(1), Force: true}); err != nil {
		t.Fatal(err)
	}
	if explanation, err = f.cluster.Explain(t.Context(), testCid(1)); err != nil {
		t.Fatal(err)
	}
	removed := func(p api.PeerReason) bool { return p.Peer == testPeer(1) && strings.Contains(p.Does, "was removed") }
	if !slices.ContainsFunc(explanation.Peers, removed) {
		t.Errorf("the removed holder: %+v", explanation.Peers)
	}
}

// Explain promises no move from a full holder to a peer that has declined the pin.
func TestExplainPeerThatDeclined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 2, 0, nil)
		f.have(1, factors(1, 1), 1)
		err := f.cluster.Decline(t.Context(), api.DeclineRequest{Cid: testCid(1), Peer: testPeer(1), Reason: "full", Bytes: 1000})
		if err != nil || !f.get(testCid(1)).AllocatedTo(testPeer(0)) {
			t.Fatalf("the pin did not move: %v", err)
		}
		f.tracker.statusOf = func(api.Cid) (api.PinInfoShort, bool) {
			return api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeNoSpace}, true
		}
		expect := func(summary, why string, chosen bool) {
			t.Helper()
			e, err := f.cluster.Explain(t.Context(), testCid(1))
			if err != nil || len(e.Peers) != 2 {
				t.Fatalf("%+v, %v", e, err)
			}
			if p := e.Peers[1]; !strings.Contains(e.Summary, summary) || p.Peer != testPeer(1) || p.Chosen != chosen || !strings.Contains(p.Why, why) {
				t.Errorf("the summary is %q, and %s is %q; want %q and %q", e.Summary, p.PeerName, p.Why, summary, why)
			}
		}
		expect("no other peer can take its replica", "it has declined the pin", false)
		time.Sleep(time.Hour)
		expect("the leader will move it", "chosen", true)
	})
}

package cluster

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A pin must not move back and forth between its holders and the only peer that would spread it better.
func TestSpreadSkipsAPeerThatDeclined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, time.Minute, nil)
		f.have(0, api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2}, 0, 1)
		f.tag("hdd", "hdd", "ssd")
		moves := func() bool {
			pin := f.get(testCid(0))
			pin.SpreadBy = []string{"disk"}
			decision, err := f.cluster.leader.Consider()(pin)
			return err == nil && len(decision.Added) > 0
		}
		before := moves()
		if err := f.cluster.Decline(t.Context(), api.DeclineRequest{Cid: testCid(0), Peer: testPeer(2), Reason: "full", Bytes: 100}); err != nil {
			t.Fatal(err)
		}
		after := moves()
		if time.Sleep(time.Hour); !before || after || !moves() {
			t.Errorf("it moves before the decline: %t, after it: %t, an hour later: %t", before, after, moves())
		}
	})
}

func TestRebalanceDoesNotHideAvoidableExposure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, time.Minute, nil)
		f.have(0, factors(2, 2), 0, 1)
		f.setZones("aab")
		f.rebalanceFrom(0)
		f.maintain(api.MaintenanceRequest{Begin: true}) // nothing moves
		defer f.lead()()
		time.Sleep(time.Minute)
		if raised := f.cluster.duties.Conditions(); !slices.ContainsFunc(raised, func(c api.Condition) bool { return c.Name == api.AlertSpread }) {
			t.Errorf("the alerts are %+v", raised)
		}
	})
}

// The former holder has the blocks, so the default pace of such moves would delay them for nothing.
func TestLargeCopiesReturnAtOnceAfterAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, time.Second, nil)
		f.size = 100 << 30
		f.setZones("aab")
		for i := range 3 {
			f.change(i, func(view *api.PeerView) { view.Report.FreeBytes = 1 << 50 })
			f.have(i, factors(2, 2), 0, 2)
		}
		f.down(2)
		defer f.lead()()
		f.wantHoldersAfter(time.Minute, 0, 1)
		f.setState(2, api.PeerUp)
		time.Sleep(time.Minute)
		if held := f.held(3)[testPeer(2)]; held != 3 {
			t.Errorf("%d of 3 pins are back in zone b", held)
		}
	})
}

func namedHolders(copies int, peers ...int) api.PinOptions {
	options := factors(copies, copies)
	for _, n := range peers {
		options.UserAllocations = append(options.UserAllocations, testPeer(n))
	}
	return options
}

func TestNamedHoldersStayWhileTheyAreWell(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 4, time.Second, nil)
		f.setZones("abbc")
		f.have(0, namedHolders(3, 0, 1, 2))
		f.have(1, namedHolders(2, 1, 2))
		f.have(2, api.PinOptions{PinUpdate: testCid(1)})
		f.rebalanceFrom(1)
		defer f.lead()()
		time.Sleep(10 * time.Minute)
		f.wantHolders(0, 0, 1, 2)
		f.wantHolders(1, 1, 2)
		f.wantHolders(2, 1, 2)
		status, err := f.cluster.Repair(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if b := status.Zones[1]; b.UnreadablePins == nil || *b.UnreadablePins != 2 || !strings.Contains(b.Remedy, "named") {
			t.Errorf("the loss of zone b: %+v", b)
		}
		f.down(2)
		time.Sleep(10 * time.Minute)
		f.wantHolders(0, 0, 1, 3)
	})
}

func TestNamingOtherHoldersMovesAPin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 4, time.Minute, nil)
		f.have(0, factors(2, 2), 0, 1)
		defer f.lead()()
		if _, err := f.cluster.Pin(t.Context(), pinRequest(testCid(0), namedHolders(2, 2, 3))); err != nil {
			t.Fatal(err)
		}
		for range 60 {
			if time.Sleep(5 * time.Second); f.completeCopies(0) < 2 {
				t.Fatal("a holder was released before the named ones had the pin")
			}
		}
		f.wantHolders(0, 2, 3)
	})
}

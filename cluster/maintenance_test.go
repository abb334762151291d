package cluster

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func (f *fetchWorld) maintain(req api.MaintenanceRequest) []api.Maintenance {
	f.t.Helper()
	all, err := f.cluster.Maintain(f.t.Context(), req)
	if err != nil {
		f.t.Fatal(err)
	}
	return all
}

func (f *fetchWorld) repair() map[api.RepairReason]api.RepairSource {
	f.t.Helper()
	repair, err := f.cluster.Repair(f.t.Context())
	if err != nil {
		f.t.Fatal(err)
	}
	out := map[api.RepairReason]api.RepairSource{}
	for _, source := range repair.Sources {
		out[source.Reason] = source
	}
	return out
}

func (f *fetchWorld) on(pin, holder int) bool {
	return slices.Contains(f.get(testCid(pin)).Allocations, testPeer(holder))
}

// The pins of a peer in maintenance stay, even below their minimum. Those of another peer that is
// lost meanwhile are repaired.
func TestMaintenanceOfAPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFetchWorld(t, 5, 0, nil)
		two, three := api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2}, api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 3}
		w.have(0, two, 1, 2)
		w.have(1, three, 1, 2, 3)
		if all := w.maintain(api.MaintenanceRequest{Begin: true, Peer: testPeer(1), For: time.Hour}); len(all) != 1 || !all[0].On || all[0].Peer != testPeer(1) {
			t.Errorf("%+v", all)
		}
		w.down(1)
		r := w.cluster.duties.Mover()
		before := w.index
		for range 5 {
			time.Sleep(5 * time.Minute)
			w.repairRounds(r)
		}
		if w.index != before || !w.on(0, 1) {
			t.Errorf("something moved: %v, %v", w.get(testCid(0)).Allocations, w.get(testCid(1)).Allocations)
		}
		if blocked := w.repair()[api.RepairLost].Blocked; len(blocked) == 0 || !strings.Contains(blocked[0], "in maintenance until") {
			t.Errorf("repair says: %q", blocked)
		}
		w.down(2)
		time.Sleep(3 * time.Second)
		w.repairRounds(r)
		if got := w.get(testCid(1)).Allocations; len(got) < 3 || !w.on(1, 1) || !w.on(1, 0) && !w.on(1, 4) {
			t.Errorf("a pin with one live copy that another peer held, too, is on %v", got)
		}
		w.setState(2, api.PeerUp)
		time.Sleep(40 * time.Minute)
		w.repairRounds(r)
		if w.on(1, 1) {
			t.Errorf("the maintenance is over, and pins still wait: %v", w.get(testCid(1)).Allocations)
		}
		if all := w.maintain(api.MaintenanceRequest{}); len(all) != 1 || all[0].On || !strings.Contains(all[0].Note, "it expired") {
			t.Errorf("%+v", all)
		}
	})
}

// During cluster-wide maintenance only pins below their minimum move.
func TestMaintenanceOfAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFetchWorld(t, 4, 0, nil)
		w.have(0, api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 2}, 1, 2)
		w.have(1, api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2}, 1, 2)
		w.maintain(api.MaintenanceRequest{Begin: true})
		w.drain(api.DrainRequest{Peer: testPeer(2), Begin: true})
		w.down(1)
		r := w.cluster.duties.Mover()
		time.Sleep(20 * time.Minute)
		w.repairRounds(r)
		if !w.on(0, 1) || w.on(1, 1) || !w.on(0, 2) || !w.on(1, 2) {
			t.Errorf("the pins are on %v and %v", w.get(testCid(0)).Allocations, w.get(testCid(1)).Allocations)
		}
		if drain := w.drain(api.DrainRequest{Peer: testPeer(2)}); drain.Done || len(drain.Problems) != 1 {
			t.Errorf("the drain waits: %+v", drain)
		}
		w.maintain(api.MaintenanceRequest{End: true})
		for range 4 {
			time.Sleep(15 * time.Second)
			w.repairRounds(r)
		}
		if w.on(0, 1) || w.on(0, 2) || w.on(1, 2) {
			t.Errorf("it has ended, and the pins are on %v and %v", w.get(testCid(0)).Allocations, w.get(testCid(1)).Allocations)
		}
	})
}

// New pins avoid a peer in maintenance if there are enough others.
func TestNewPinsDuringMaintenance(t *testing.T) {
	w := newFetchWorld(t, 3, 0, nil)
	w.maintain(api.MaintenanceRequest{Begin: true, Peer: testPeer(1)})
	for i, test := range []struct{ lo, hi, want int }{{1, 2, 2}, {1, 3, 2}, {3, 3, 3}} {
		for n := range 10 {
			result, err := w.cluster.Pin(t.Context(), pinRequest(testCid(10*i+n), api.PinOptions{ReplicationFactorMin: test.lo, ReplicationFactorMax: test.hi}))
			if err != nil {
				t.Fatal(err)
			}
			if got := result.Pin.Allocations; len(got) != test.want || slices.Contains(got, testPeer(1)) != (test.want == 3) {
				t.Errorf("%d to %d replicas are on %v", test.lo, test.hi, got)
			}
		}
	}
}

func TestMaintenanceForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFetchWorld(t, 3, 0, nil)
		w.maintain(api.MaintenanceRequest{Begin: true, Peer: testPeer(1), For: 2 * time.Hour})
		reminded := func() (alerts int) {
			for _, condition := range w.cluster.duties.Conditions() {
				if condition.Name == api.AlertMaintenance {
					alerts++
				}
			}
			return alerts
		}
		time.Sleep(time.Minute)
		w.down(1)
		time.Sleep(time.Minute)
		if reminded() > 0 {
			t.Error("it has just begun")
		}
		w.change(1, func(view *api.PeerView) { view.State, view.Since = api.PeerUp, time.Now() })
		time.Sleep(11 * time.Minute)
		if reminded() != 1 {
			t.Error("the peer is back for long, and nobody is reminded")
		}
		time.Sleep(3 * time.Hour)
		if all := w.maintain(api.MaintenanceRequest{}); reminded() > 0 || len(all) != 1 || all[0].On {
			t.Errorf("it has ended: %+v", all)
		}
		time.Sleep(24 * time.Hour)
		if all := w.maintain(api.MaintenanceRequest{}); len(all) > 0 {
			t.Errorf("a day later: %+v", all)
		}
	})
}

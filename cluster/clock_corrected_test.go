package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

func TestMaintenanceFromTheFutureEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFetchWorld(t, 3, 0, nil)
		ahead := time.Now().AddDate(1, 0, 0)
		span := api.Span{Since: ahead, Until: ahead.Add(10 * time.Minute)}
		w.propose(state.SetMaintenanceCommand{Span: span}.Encode())
		w.propose(state.SetMaintenanceCommand{ID: testPeer(1), Span: span}.Encode())
		defer w.lead()()
		for _, on := range []bool{true, false} {
			time.Sleep(7 * time.Minute)
			if all := w.maintain(api.MaintenanceRequest{}); len(all) != 2 || all[0].On != on || all[1].On != on {
				t.Errorf("got %+v, want on = %t", all, on)
			}
		}
	})
}

func TestRebalanceFromTheFutureDelaysTheNextByAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := uneven(t, 60, func(cfg *Config) { cfg.RebalanceAbove = 0.2 })
		ahead := time.Now().AddDate(1, 0, 0)
		w.propose(state.SetRebalanceCommand{Rebalance: api.RebalanceOrder{Since: ahead, Ended: ahead}}.Encode())
		moves := w.cluster.duties.Mover()
		for _, want := range []bool{false, true} {
			moves.Round(t.Context())
			if order := w.state.Rebalance(); order.Since.After(ahead) != want {
				t.Errorf("got %+v, want a new rebalance = %t", order, want)
			}
			time.Sleep(time.Hour)
		}
	})
}

func TestFailedProofFromTheFutureIsRepaired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFetchWorld(t, 4, 0, nil)
		w.have(1, factors(1, 2), 1, 2)
		for _, ahead := range []time.Duration{0, oneDay} {
			w.cluster.peers.Doubt([]api.Doubt{{Peer: testPeer(1), Cid: testCid(1), Since: time.Now().Add(ahead)}}, nil)
			w.repairRounds(w.cluster.duties.Mover())
			if pin := w.get(testCid(1)); (pin.AllocatedTo(testPeer(0)) || pin.AllocatedTo(testPeer(3))) != (ahead > 0) {
				t.Errorf("%s ahead: the pin is on %v", ahead, pin.Allocations)
			}
		}
	})
}

package cluster

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Repair reports what is left, what has moved, and what blocks the rest.
func TestRepairStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pins = 20
		w := newFetchWorld(t, 4, 0, func(cfg *Config) { cfg.RepairRate = 10 })
		for i := range pins {
			w.have(i, api.PinOptions{ReplicationFactorMin: 1 + i%2, ReplicationFactorMax: 2}, 1, 2)
		}
		w.have(pins, api.PinOptions{ReplicationFactorMin: 4, ReplicationFactorMax: 4}, 0, 1, 2, 3)
		w.reportStored()
		w.reportUsage()
		w.down(1)
		time.Sleep(5 * time.Second)
		r := w.cluster.duties.Mover()
		w.repairRounds(r)
		lost := w.repair()[api.RepairLost]
		if lost.PinsMoved != pins/2 || lost.BytesMoved != 1000*pins/2 || lost.PinsPerSecond <= 0 || *lost.PinsLeft != pins/2+1 || lost.SecondsLeft == nil || *lost.BytesLeft == 0 {
			t.Errorf("half of the pins were below their minimum: %+v", lost)
		}
		blocked := strings.Join(lost.Blocked, "\n")
		if !strings.Contains(blocked, "no other peer can take: 1.") || !strings.Contains(blocked, "are moved in 9m") {
			t.Errorf("it is held up by: %s", blocked)
		}
		time.Sleep(10 * time.Minute)
		w.repairRounds(r)
		if lost := w.repair()[api.RepairLost]; lost.PinsMoved != pins || *lost.PinsLeft != 1 {
			t.Errorf("after the grace period: %+v", lost)
		}
		w.setLeader(testPeer(1))
		if _, err := w.cluster.leader.Repair(t.Context()); api.CodeOf(err) != api.CodeNoLeader {
			t.Errorf("who does not lead says %v", err)
		}
	})
}

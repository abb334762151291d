package consensus

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/testing/workertest"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

func TestSnapshotWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 1, func(p *testPeer) { p.config.TrailingBytes = 1000 })
		p := c.peers[0]
		c.build(p)
		workers := workertest.Start(t, worker.Essential("", p.log.Run))
		time.Sleep(time.Minute) // for the election
		grow := func(checkpointErr error) {
			p.machine.mu.Lock()
			p.machine.failCheckpoint = checkpointErr
			p.machine.mu.Unlock()
			c.propose(p, strings.Repeat("x", 2000))
			time.Sleep(time.Second)
		}
		grow(errors.New("no space left"))
		workers.Fails("raft-snapshots")
		grow(nil)
		workers.Succeeds("raft-snapshots")
	})
}

package consensus

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
)

// holedLogs is a log with one unreadable entry.
type holedLogs struct {
	raft.LogStore
	hole atomic.Uint64 // its index, or 0
}

func (h *holedLogs) GetLog(index uint64, out *raft.Log) error {
	if index == h.hole.Load() {
		return syscall.EIO
	}
	return h.LogStore.GetLog(index, out)
}

// An unreadable entry stops the peer with an error on every code path. The peer applies nothing
// after it, sends no wrong data, and restarts once the entry is readable.
func TestUnreadableEntryEndsThePeer(t *testing.T) {
	for _, when := range []string{"starting", "applying", "sending"} {
		t.Run(when, func(t *testing.T) {
			simulate(t, 3, 3, func(p *testPeer) { p.logs = &holedLogs{LogStore: p.logs} }, func(t *testing.T, c *testCluster) {
				leader := c.leader()
				broken := c.others(leader)[0]
				if err := c.stop(broken); err != nil {
					t.Fatal(err)
				}
				var at uint64
				for i := range 3 * entriesCached { // the latest entries are served from the cache
					if index := c.propose(leader, fmt.Sprint(i)); i == entriesCached {
						at = index
					}
				}
				if when != "sending" {
					c.start(broken)
					c.agree()
					if err := c.stop(broken); err != nil {
						t.Fatal(err)
					}
				}
				switch when {
				case "starting":
					broken.hole(at)
					c.start(broken)
				case "applying":
					broken.machine.forget(0)
					c.isolate(broken, true) // it has all entries but learns of no commit
					c.start(broken)
					<-broken.log.Ready()
					broken.hole(at)
					c.isolate(broken, false)
				case "sending":
					leader.hole(at)
					c.start(broken)
					broken = leader
				}
				if err := <-broken.done; !errors.Is(err, syscall.EIO) {
					t.Fatalf("run returned %v", err)
				}
				broken.done = nil
				c.connect()
				want := c.agree()
				if len(want) != 3*entriesCached {
					t.Errorf("%d commands are left", len(want))
				}
				if got := broken.machine.commands(); !slices.Equal(got, want[:len(got)]) {
					t.Errorf("the peer went on behind the entry: %v", got)
				}
				broken.hole(0)
				c.start(broken)
				if got := c.agree(); !slices.Equal(got, want) {
					t.Errorf("when it is back there are %v", got)
				}
			})
		})
	}
}

func (p *testPeer) hole(index uint64) { p.logs.(*holedLogs).hole.Store(index) }

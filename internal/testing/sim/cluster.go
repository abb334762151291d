package sim

import (
	"encoding/hex"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/pintracker"
)

// Options say what to simulate.
type Options struct {
	Peers     int // members at the beginning
	Seed      uint64
	Configure func(*config.Config)    // of every peer; nil: as below
	Pace      func(*consensus.Config) // of every peer's log; nil: the defaults
	Opening   time.Duration           // how long every peer's IPFS node takes to open
	Knows     uint32                  // version of commands that the peers' programs know; 0: the real one
	// TrackerPace is of every peer's tracker; nil: the defaults.
	TrackerPace func(*pintracker.Config)
}

// Cluster is a world of peers that found themselves, with clients that use them and a
// referee who watches. It belongs to one bubble; one goroutine scripts it.
type Cluster struct {
	*world
	*clients
	*referee
}

// New founds a cluster and lets the other peers join. It must be called in a
// bubble; Close must be called there, too.
func New(t testing.TB, o Options) *Cluster {
	t.Helper()
	w := newWorld(t, o)
	founder := w.addPeer()
	founder.info = datadir.ClusterInfo{ID: hex.EncodeToString(make([]byte, 16)), Secret: make([]byte, 32), Founder: true}
	w.Start(founder)
	for range o.Peers - 1 {
		w.Join()
	}
	w.WaitWhole()
	users := &clients{world: w, history: &history{}}
	c := &Cluster{world: w, clients: users, referee: &referee{world: w, clients: users, stop: make(chan struct{})}}
	c.watching.Go(c.watchApplied)
	return c
}

// Torment does one bad thing after the other to the peers, some at the same time.
func (c *Cluster) Torment(steps int) {
	n := &nemesis{world: c.world, dice: c.dice()}
	n.torment(steps)
}

// Close ends everything.
func (c *Cluster) Close() {
	if c.working != nil {
		c.working.End() // the scenario broke off
	}
	close(c.stop)
	c.watching.Wait()
	c.end()
}

package sim

import (
	"encoding/hex"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/fake"
	"github.com/holdfast-ipfs/holdfast/pintracker"
)

// Options configures a simulation.
type Options struct {
	Peers          int // initial number of members
	Seed           uint64
	Configure      func(*config.Config)    // adjusts each peer's settings; may be nil
	TuneConsensus  func(*consensus.Config) // adjusts each peer's consensus settings; may be nil
	NodeStartDelay time.Duration           // startup time of each IPFS node
	WriteDelay     time.Duration           // time that an IPFS node takes to store a fetched block or a batch
	LeaseLinger    time.Duration           // how long a finished write delays GC; 0 means the default
	CommandVersion uint32                  // highest command version that the peers support; 0 means the current one
	ClockOffset    time.Duration           // how far the wall clocks of all peers are ahead of time.Now
	HTTP           bool                    // the peers serve their HTTP APIs; see Peer.Dial
	ZoneLink       ZoneLink                // between peers with different tags "zone"
	// Pings makes a cut link stall its open streams, and lets peers detect that by pings, as in the cluster swarm.
	Pings bool
	// TuneTracker adjusts each peer's tracker settings. It may be nil.
	TuneTracker func(*pintracker.Config)
	// ExtendNode adds optional methods to each peer's IPFS node. It may be nil.
	ExtendNode func(*fake.Node) contract.Node
	// ConfigurePeer adjusts the settings of one peer, after Configure. It may be nil.
	ConfigurePeer func(number int, c *config.Config)

	// Embedded runs the real embedded node instead of the fake one. NodeStartDelay, WriteDelay, LeaseLinger,
	// ExtendNode and Peer.Disk then have no effect.
	Embedded bool
	Disks    int // number of ipfs.disks of each peer; needs Embedded
	Limits   Limits
}

// Limits are sizes that a simulation lowers to reach rare paths with little data. Zero selects the real
// one. All but ChangeFeed and AddBatchBytes need Options.Embedded.
type Limits struct {
	PackBytes       int64 // size at which a pack is finished
	LargeBlockBytes int   // size from which a block goes to a pack
	GCBatch         int   // blocks that GC removes while it holds its lock
	GCMarks         int   // marks that GC holds in memory before it writes them and a checkpoint
	ChangeFeed      int   // CIDs in the pinset's change feed
	AddBatchBytes   int   // size from which an add asks what a destination lacks, and relays within a far zone
	LostBlocks      int   // corrupt blocks that are listed; half as many lost ones are recorded
}

// Cluster is a simulated cluster with its clients and invariant checker. It belongs to one synctest
// bubble and is driven by one goroutine.
type Cluster struct {
	*world
	*clients
	*checker
	tenants *Tenants // the running workload of namespaces, or nil
}

// New bootstraps a cluster and joins the other peers to it. New and Close must be called in the
// same bubble.
func New(t testing.TB, o Options) *Cluster {
	t.Helper()
	w := newWorld(t, o)
	w.Start(w.addFounder())
	for range o.Peers - 1 {
		w.Join()
	}
	w.WaitAllUp()
	users := &clients{world: w, history: &history{}}
	c := &Cluster{world: w, clients: users, checker: &checker{world: w, clients: users, stop: make(chan struct{})}}
	c.watching.Go(c.watchApplied)
	return c
}

// addFounder adds the peer that bootstraps the cluster, without starting it.
func (w *world) addFounder() *Peer {
	p := w.addPeer()
	p.info = datadir.ClusterInfo{ID: hex.EncodeToString(make([]byte, 16)), Secret: make([]byte, 32), Founder: true}
	return p
}

// InjectFaults injects the named faults one after another.
func (c *Cluster) InjectFaults(names ...string) {
	n := &nemesis{world: c.world, rng: c.newRand()}
	for _, name := range names {
		n.inject(name)
		time.Sleep(6 * time.Second)
		n.undoAll()
		time.Sleep(3 * time.Second)
	}
	n.end()
}

// Close stops the workload and all peers.
func (c *Cluster) Close() {
	if c.workload != nil {
		c.workload.End() // the scenario ended early
	}
	if c.tenants != nil {
		c.tenants.halt()
	}
	close(c.stop)
	c.watching.Wait()
	c.end()
}

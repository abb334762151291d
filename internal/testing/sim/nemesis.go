package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/faultfs"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

// fault is a temporary failure that the nemesis can inject.
type fault struct {
	name string
	do   func(n *nemesis) (undo func())
}

// faults lists the failures that the nemesis chooses from.
var faults = []fault{
	{"isolate a peer", func(n *nemesis) func() { return n.isolate(n.randomPeer()) }},
	{"isolate the leader", func(n *nemesis) func() { return n.isolate(n.leaderOrAny()) }},
	{"isolate a zone", isolateZone},
	{"split", split},
	{"one way", oneWay},
	{"lossy links", func(n *nemesis) func() { return n.degradeLinks(0.05+0.25*n.rng.Float64(), 0) }},
	{"lossy peer", func(n *nemesis) func() {
		p := n.randomPeer()
		n.world.LosePackets(p, 0.05+0.25*n.rng.Float64())
		return func() { n.world.LosePackets(p, 0) }
	}},
	{"slow links", func(n *nemesis) func() {
		return n.degradeLinks(0, time.Duration(10+n.rng.IntN(300))*time.Millisecond)
	}},
	{"crash a peer", func(n *nemesis) func() { return n.crash(n.randomPeer()) }},
	{"crash the leader", func(n *nemesis) func() { return n.crash(n.leaderOrAny()) }},
	{"crash all", func(n *nemesis) func() { return n.crash(n.world.Peers()...) }},
	{"stop a peer", func(n *nemesis) func() {
		p := n.randomPeer()
		p.Stop()
		return func() { n.world.Begin(p) }
	}},
	{"full disk", func(n *nemesis) func() {
		p := n.randomPeer()
		p.setFull(true)
		return func() { p.setFull(false) }
	}},
	{"failing disk", func(n *nemesis) func() {
		p := n.randomPeer()
		if proc := p.proc.Load(); proc != nil {
			proc.mayExit.Store(true) // it may exit
			proc.writes.Store(n.rng.Int64N(200))
		}
		return func() {
			p.Crash(50)
			n.world.Begin(p)
		}
	}},
	{"unreadable disk", func(n *nemesis) func() {
		p := n.randomPeer()
		if proc := p.proc.Load(); proc != nil {
			proc.injectReadFaults(readFaults(n.rng))
		}
		return func() {
			p.Crash(50)
			n.world.Begin(p)
		}
	}},
	{"unreadable disk at startup", func(n *nemesis) func() {
		p := n.randomPeer()
		p.Crash(50)
		plan := readFaults(n.rng)
		p.startFaults = &plan
		n.world.Begin(p)
		return func() {
			p.startFaults = nil
			p.Crash(50)
			n.world.Begin(p)
		}
	}},
	{"corrupt blocks", func(n *nemesis) func() { return n.rot(n.randomPeer()) }},
	{"drain a peer", func(n *nemesis) func() {
		p := n.randomPeer()
		_ = n.world.requestDrain(api.DrainRequest{Peer: p.ID, Begin: true}, nil) // it may be rejected
		n.drained = append(n.drained, p)
		if n.rng.IntN(2) == 0 {
			return func() {}
		}
		return func() { _ = n.world.requestDrain(api.DrainRequest{Peer: p.ID, Cancel: true}, nil) }
	}},
	{"slow disk", func(n *nemesis) func() {
		p := n.randomPeer()
		p.slow.Store(int64(time.Duration(20+n.rng.IntN(1000)) * time.Millisecond))
		return func() { p.slow.Store(0) }
	}},
	{"frozen disk", func(n *nemesis) func() { return freezeDisks(n.randomPeer()) }},
	{"frozen disk of the leader", func(n *nemesis) func() { return freezeDisks(n.leaderOrAny()) }},
	{"wrong clock", func(n *nemesis) func() {
		p := n.randomPeer()
		p.skew.Store(int64(time.Duration(n.rng.IntN(96)-48) * time.Hour))
		return func() { p.skew.Store(0) }
	}},
	{"failing node", func(n *nemesis) func() {
		p, every := n.randomPeer(), 2+n.rng.IntN(5)
		fault := func(op fake.Op) error {
			if op.N%every == 0 {
				return api.Errorf(api.CodeInternal, "operation %d of the node fails", op.N)
			}
			return nil
		}
		p.fault.Store(&fault)
		return func() { p.fault.Store(nil) }
	}},
}

// readFaults returns a random plan of read faults for the Raft directory. The databases are
// excluded: Pebble retries an unreadable table in a busy loop, which stops the bubble's clock, and
// exits the process if it finds one while opening. The tests of state and consensus cover those faults.
func readFaults(rng *rand.Rand) faultfs.Plan {
	return faultfs.Plan{Match: func(path string) bool { return strings.Contains(path, "raft") },
		Kind: faultfs.Kinds[rng.IntN(len(faultfs.Kinds))], Count: -1, Chance: []float64{0.002, 0.02, 0.2}[rng.IntN(3)],
		Lasting: rng.IntN(2) == 0, Seed: rng.Uint64()}
}

// nemesis injects faults, and chooses their victims at random.
type nemesis struct {
	world   *world
	rng     *rand.Rand
	undo    []func() // ends the active faults
	drained []*Peer  // their drains may outlast undoAll
}

// end ends the active faults, and the drains that the nemesis began: a draining peer takes no pins, so
// some may have nowhere to go. It needs a quorum.
func (n *nemesis) end() {
	n.world.t.Helper()
	n.undoAll()
	for _, p := range n.drained {
		if !p.removed {
			n.world.until("the drain of "+p.Name+" to be cancelled", func() error {
				return n.world.requestDrain(api.DrainRequest{Peer: p.ID, Cancel: true}, nil)
			})
		}
	}
	n.drained = nil
}

// rot corrupts half of the blocks in the packs of an embedded node, whatever their pins were promised. They
// stay corrupt until the node reads them.
func (n *nemesis) rot(p *Peer) (undo func()) {
	stored, _ := p.StoredBlocks() // none if it is down
	for _, c := range stored {
		if n.rng.IntN(2) == 0 {
			p.rotInPacks(c)
		}
	}
	return func() {}
}

func (n *nemesis) inject(name string) {
	f := faults[slices.IndexFunc(faults, func(f fault) bool { return f.name == name })]
	n.world.logger.Info("nemesis: " + f.name)
	n.world.noteEvent(fmt.Sprintf("%s: %s", time.Now().Format("15:04:05.000"), f.name))
	n.undo = append(n.undo, f.do(n))
}

// undoAll ends all active faults.
func (n *nemesis) undoAll() {
	for _, f := range n.undo {
		f()
	}
	n.undo = nil
}

func (n *nemesis) randomPeer() *Peer { return n.world.randomPeer(n.rng) }

// leaderOrAny returns a peer that believes it is the leader, or else the first peer.
func (n *nemesis) leaderOrAny() *Peer {
	for _, p := range n.world.Peers() {
		if p.up() && p.proc.Load().daemon.Log().Stats().State == "Leader" {
			return p
		}
	}
	return n.world.Peers()[0]
}

func (n *nemesis) isolate(p *Peer) func() {
	n.world.Isolate(p, true)
	return func() { n.world.Isolate(p, false) }
}

// isolateZone cuts off a zone, or one peer if it has none.
func isolateZone(n *nemesis) func() {
	p := n.randomPeer()
	if p.Zone() == "" {
		return n.isolate(p)
	}
	n.world.CutZone(p.Zone(), true)
	return func() { n.world.CutZone(p.Zone(), false) }
}

func freezeDisks(p *Peer) func() {
	p.FreezeDisks()
	return p.ThawDisks
}

// split partitions the cluster in two.
func split(n *nemesis) func() {
	side := make([]bool, len(n.world.Peers()))
	for i := range side {
		side[i] = n.rng.IntN(2) == 0
	}
	cut := func(closed bool) {
		for i, from := range n.world.Peers() {
			for j, to := range n.world.Peers() {
				if side[i] != side[j] {
					n.world.Cut(from, to, closed)
				}
			}
		}
	}
	cut(true)
	return func() { cut(false) }
}

// oneWay blocks either all outgoing or all incoming messages of a peer.
func oneWay(n *nemesis) func() {
	p, mute := n.randomPeer(), n.rng.IntN(2) == 0
	cut := func(closed bool) {
		for _, other := range n.world.Peers() {
			switch {
			case other == p:
			case mute:
				n.world.Cut(p, other, closed)
			default:
				n.world.Cut(other, p, closed)
			}
		}
	}
	cut(true)
	return func() { cut(false) }
}

// degradeLinks sets the loss rate and maximum delay of all links.
func (n *nemesis) degradeLinks(loss float64, maxDelay time.Duration) func() {
	set := func(loss float64, maxDelay time.Duration) {
		for _, from := range n.world.Peers() {
			for _, to := range n.world.Peers() {
				n.world.net.degrade(from.ID, to.ID, loss, maxDelay)
			}
		}
	}
	set(loss, maxDelay)
	return func() { set(0, 0) }
}

func (n *nemesis) crash(peers ...*Peer) func() {
	for _, p := range peers {
		p.Crash([]int{0, 50, 100}[n.rng.IntN(3)])
	}
	return func() {
		for _, p := range peers {
			n.world.Begin(p)
		}
	}
}

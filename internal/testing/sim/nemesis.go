package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/faultfs"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

// mischief is something bad that happens to a cluster, for a time.
type mischief struct {
	name string
	do   func(n *nemesis) (undo func())
}

// mischiefs are what the nemesis chooses from.
var mischiefs = []mischief{
	{"isolate a peer", func(n *nemesis) func() { return n.isolate(n.any()) }},
	{"isolate the leader", func(n *nemesis) func() { return n.isolate(n.leaderOrAny()) }},
	{"split", split},
	{"one way", oneWay},
	{"lossy links", func(n *nemesis) func() { return n.weather(0.05+0.25*n.dice.Float64(), 0) }},
	{"slow links", func(n *nemesis) func() {
		return n.weather(0, time.Duration(10+n.dice.IntN(300))*time.Millisecond)
	}},
	{"crash a peer", func(n *nemesis) func() { return n.crash(n.any()) }},
	{"crash the leader", func(n *nemesis) func() { return n.crash(n.leaderOrAny()) }},
	{"crash all", func(n *nemesis) func() { return n.crash(n.world.Peers()...) }},
	{"stop a peer", func(n *nemesis) func() {
		p := n.any()
		p.Stop()
		return func() { n.world.Begin(p) }
	}},
	{"full disk", func(n *nemesis) func() {
		p := n.any()
		p.Disk.SetCapacity(1)
		return func() { p.Disk.SetCapacity(0) }
	}},
	{"failing disk", func(n *nemesis) func() {
		p := n.any()
		if inc := p.now.Load(); inc != nil {
			inc.asked.Store(true) // it may end by itself
			inc.writes.Store(n.dice.Int64N(200))
		}
		return func() {
			p.Crash(50)
			n.world.Begin(p)
		}
	}},
	{"unreadable disk", func(n *nemesis) func() {
		p := n.any()
		if inc := p.now.Load(); inc != nil {
			inc.spoil(readFaults(n.dice))
		}
		return func() {
			p.Crash(50)
			n.world.Begin(p)
		}
	}},
	{"unreadable at the start", func(n *nemesis) func() {
		p := n.any()
		p.Crash(50)
		plan := readFaults(n.dice)
		p.faulty = &plan
		n.world.Begin(p)
		return func() {
			p.faulty = nil
			p.Crash(50)
			n.world.Begin(p)
		}
	}},
	{"damaged blocks", func(n *nemesis) func() {
		p := n.any()
		for _, pinned := range p.Disk.Pins() {
			switch n.dice.IntN(4) {
			case 0:
				p.Disk.Damage(pinned)
			case 1:
				p.Disk.Spoil(pinned)
			}
		}
		return p.Disk.Scrub
	}},
	{"drain a peer", func(n *nemesis) func() {
		p := n.any()
		_ = n.world.askDrain(api.DrainRequest{Peer: p.ID, Begin: true}, nil) // it may be refused
		if n.dice.IntN(2) == 0 {
			return func() {}
		}
		return func() { _ = n.world.askDrain(api.DrainRequest{Peer: p.ID, Cancel: true}, nil) }
	}},
	{"slow disk", func(n *nemesis) func() {
		p := n.any()
		p.slow.Store(int64(time.Duration(20+n.dice.IntN(1000)) * time.Millisecond))
		return func() { p.slow.Store(0) }
	}},
	{"wrong clock", func(n *nemesis) func() {
		p := n.any()
		p.skew.Store(int64(time.Duration(n.dice.IntN(96)-48) * time.Hour))
		return func() { p.skew.Store(0) }
	}},
	{"failing node", func(n *nemesis) func() {
		p, every := n.any(), 2+n.dice.IntN(5)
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

// readFaults are a disk that is hard to read, where log and snapshots lie. The
// databases are left out: Pebble reads a table that it cannot read again and
// again without a pause, in which no time passes in a bubble, and ends the
// process when it meets one while it is being opened. The tests of state and
// consensus go through the faults of their reads one by one.
func readFaults(dice *rand.Rand) faultfs.Plan {
	return faultfs.Plan{Match: func(path string) bool { return strings.Contains(path, "raft") },
		Kind: faultfs.Kinds[dice.IntN(len(faultfs.Kinds))], Count: -1, Chance: []float64{0.002, 0.02, 0.2}[dice.IntN(3)],
		Lasting: dice.IntN(2) == 0, Seed: dice.Uint64()}
}

// nemesis torments the peers of a world.
type nemesis struct {
	world *world
	dice  *rand.Rand
	undo  []func() // what ends the mischief that goes on
}

// torment does one bad thing after the other, some at the same time.
func (n *nemesis) torment(steps int) {
	for range steps {
		m := mischiefs[n.dice.IntN(len(mischiefs))]
		n.world.logger.Info("nemesis: " + m.name)
		n.world.did(fmt.Sprintf("%s: %s", time.Now().Format("15:04:05.000"), m.name))
		n.undo = append(n.undo, m.do(n))
		time.Sleep(time.Duration(n.dice.Int64N(int64(12 * time.Second))))
		if n.dice.IntN(4) > 0 {
			n.relent()
			time.Sleep(time.Duration(n.dice.Int64N(int64(6 * time.Second))))
			if n.dice.IntN(4) == 0 {
				n.turnover()
			}
		}
	}
	n.relent()
}

// relent ends all that goes on.
func (n *nemesis) relent() {
	for _, f := range n.undo {
		f()
	}
	n.undo = nil
}

// turnover lets a peer join or removes one, with nothing in the way.
func (n *nemesis) turnover() {
	n.world.t.Helper()
	n.world.Heal()
	n.world.Start()
	members := n.world.members()
	if len(members) < 5 && n.dice.IntN(2) == 0 {
		n.world.did("a peer joins")
		n.world.Join()
		return
	}
	if len(members) < 4 {
		return
	}
	n.world.remove(members[n.dice.IntN(len(members))])
}

func (n *nemesis) any() *Peer { return n.world.any(n.dice) }

// leaderOrAny returns a peer that thinks it leads, if there is one.
func (n *nemesis) leaderOrAny() *Peer {
	for _, p := range n.world.Peers() {
		if p.up() && p.now.Load().daemon.Log().Stats().State == "Leader" {
			return p
		}
	}
	return n.world.Peers()[0]
}

func (n *nemesis) isolate(p *Peer) func() {
	n.world.Isolate(p, true)
	return func() { n.world.Isolate(p, false) }
}

// split cuts the cluster in two.
func split(n *nemesis) func() {
	side := make([]bool, len(n.world.Peers()))
	for i := range side {
		side[i] = n.dice.IntN(2) == 0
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

// oneWay lets a peer hear and not speak, or speak and not hear.
func oneWay(n *nemesis) func() {
	p, mute := n.any(), n.dice.IntN(2) == 0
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

// weather changes all links.
func (n *nemesis) weather(loss float64, longest time.Duration) func() {
	set := func(loss float64, longest time.Duration) {
		for _, from := range n.world.Peers() {
			for _, to := range n.world.Peers() {
				n.world.net.degrade(from.ID, to.ID, loss, longest)
			}
		}
	}
	set(loss, longest)
	return func() { set(0, 0) }
}

func (n *nemesis) crash(peers ...*Peer) func() {
	for _, p := range peers {
		p.Crash([]int{0, 50, 100}[n.dice.IntN(3)])
	}
	return func() {
		for _, p := range peers {
			n.world.Begin(p)
		}
	}
}

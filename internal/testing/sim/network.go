package sim

import (
	"cmp"
	"hash/fnv"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// link is one direction between two peers.
type link struct{ from, to peer.ID }

// network delays and drops the Raft and RPC messages between peers. Each link has its own random
// source, so traffic on one does not affect the others.
type network struct {
	seed      uint64
	snapshots atomic.Uint64 // number of snapshots sent
	stalls    bool          // see Options.Pings

	mu            sync.Mutex
	wan           wan
	blocked       map[link]bool
	loss          map[link]float64       // fraction of messages dropped
	slow          map[link]time.Duration // maximum delay; 0 means baseDelay
	rngs          map[link]*rand.Rand
	running       map[peer.ID]*process  // reachable processes
	stoppedAt     map[peer.ID]time.Time // when a peer's last process ended
	changedAt     map[link]time.Time    // when a link was last blocked or unblocked
	leaders       map[uint64]peer.ID    // the peer that sent entries in each term
	termConflicts []termConflict        // violations of INV-TERM
}

// termConflict records two leaders in one term.
type termConflict struct {
	term          uint64
	first, second peer.ID
}

// baseDelay is the maximum delay on a healthy link.
const baseDelay = 2 * time.Millisecond

func newNetwork(seed uint64) *network {
	return &network{seed: seed, blocked: map[link]bool{}, loss: map[link]float64{}, slow: map[link]time.Duration{},
		rngs: map[link]*rand.Rand{}, running: map[peer.ID]*process{}, stoppedAt: map[peer.ID]time.Time{},
		changedAt: map[link]time.Time{}, leaders: map[uint64]peer.ID{},
		wan: wan{zones: map[peer.ID]string{}, packetLoss: map[peer.ID]float64{}, busyUntil: map[[2]string]time.Time{}}}
}

// rngOf returns the random source of a link. The caller holds mu.
func (n *network) rngOf(l link) *rand.Rand {
	rng := n.rngs[l]
	if rng == nil {
		h := fnv.New64a()
		_, _ = h.Write([]byte(l.from + l.to)) // never fails (hash.Hash)
		rng = rand.New(rand.NewPCG(n.seed, h.Sum64()))
		n.rngs[l] = rng
	}
	return rng
}

// fate returns the delay of a message and whether it is lost.
func (n *network) fate(from, to peer.ID) (delay time.Duration, lost bool) {
	return n.fateAfter(link{from, to}, 0)
}

// fateAfter is fate for a message that has waited behind others. It has crossed the wan meanwhile.
func (n *network) fateAfter(l link, waited time.Duration) (delay time.Duration, lost bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	rng := n.rngOf(l)
	maxDelay := cmp.Or(n.slow[l], baseDelay)
	delay = time.Duration(rng.Int64N(int64(maxDelay))) + max(n.wan.latency(l, rng)-waited, 0)
	vanishes := rng.Float64() < n.loss[l]
	return delay, vanishes || n.blocked[l]
}

// block blocks or unblocks one link.
func (n *network) block(from, to peer.ID, closed bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.blocked[link{from, to}] = closed
	n.changedAt[link{from, to}] = time.Now()
}

// isCut reports whether a link is blocked in either direction, which stops a connection in both.
func (n *network) isCut(l link) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.blocked[l] || n.blocked[link{l.to, l.from}]
}

// degrade makes one link slow or lossy. Zero values make it healthy.
func (n *network) degrade(from, to peer.ID, loss float64, maxDelay time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.loss[link{from, to}], n.slow[link{from, to}] = loss, maxDelay
}

// heal makes all links healthy.
func (n *network) heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for l := range n.blocked {
		n.changedAt[l] = time.Now()
	}
	clear(n.blocked)
	clear(n.loss)
	clear(n.slow)
	clear(n.wan.packetLoss)
}

// enter makes a process reachable, replacing any earlier process of the same peer.
func (n *network) enter(proc *process) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.running[proc.peer.ID] = proc
}

// leave makes a process unreachable.
func (n *network) leave(proc *process) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.running[proc.peer.ID] == proc {
		delete(n.running, proc.peer.ID)
		n.stoppedAt[proc.peer.ID] = time.Now()
	}
}

// refusedFor returns how long connections from one peer to another have been refused because its
// process is down.
func (n *network) refusedFor(from, to peer.ID) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	there, back := link{from, to}, link{to, from}
	since, ran := n.stoppedAt[to]
	if !ran || n.running[to] != nil || n.blocked[there] || n.blocked[back] {
		return 0
	}
	for _, l := range []link{there, back} {
		if opened := n.changedAt[l]; opened.After(since) {
			since = opened
		}
	}
	return time.Since(since)
}

// find returns the process of a peer, or nil.
func (n *network) find(id peer.ID) *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.running[id]
}

// noteLeader records that a peer acts as the leader of a term.
func (n *network) noteLeader(term uint64, id peer.ID) {
	if term == 0 { // a learner's demand for entries
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	first, known := n.leaders[term]
	if !known {
		n.leaders[term] = id
	} else if first != id {
		n.termConflicts = append(n.termConflicts, termConflict{term, first, id})
	}
}

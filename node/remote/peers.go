package remote

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
)

const (
	// dialEvery is how often it is looked which other nodes are connected, and those who
	// are not are dialled.
	dialEvery = 10 * time.Second
	dialWait  = 5 * time.Second
	// theirTurn is for how long a node whose part it is to dial is waited for, and
	// missedFor how long one that was not met is not waited for again.
	theirTurn = 1500 * time.Millisecond
	missedFor = time.Minute
	// holdersAtOne is how many holders are dialled for one fetch.
	holdersAtOne = 4
)

// neighbours are the nodes that this one is to stay connected with.
type neighbours struct {
	*link
	changed chan struct{} // has room for one

	peersMu   sync.Mutex
	wanted    []peer.AddrInfo
	connected map[peer.ID]bool // as last asked; never changed in place
	missed    map[peer.ID]time.Time
}

// Peer replaces the nodes to stay connected with. Of each pair the one with the lower ID
// dials, as embedded nodes do it.
func (n *neighbours) Peer(infos []peer.AddrInfo) {
	n.peersMu.Lock()
	defer n.peersMu.Unlock()
	n.wanted = slices.Clone(infos)
	select {
	case n.changed <- struct{}{}:
	default:
	}
}

// Reaches says whether the node is connected with another.
func (n *neighbours) Reaches(id peer.ID) bool {
	n.peersMu.Lock()
	defer n.peersMu.Unlock()
	return n.connected[id]
}

// Connected are the nodes that it is connected with.
func (n *neighbours) Connected() []peer.ID {
	n.peersMu.Lock()
	defer n.peersMu.Unlock()
	return slices.Sorted(maps.Keys(n.connected))
}

// run keeps the connections until ctx ends.
func (n *neighbours) run(ctx context.Context) {
	again := time.NewTicker(dialEvery)
	defer again.Stop()
	for {
		n.count(ctx)
		n.peersMu.Lock()
		wanted, self := n.wanted, n.ID()
		n.peersMu.Unlock()
		var dials sync.WaitGroup
		for _, info := range wanted {
			if self < info.ID && !n.Reaches(info.ID) {
				dials.Go(func() { n.dial(ctx, info) })
			}
		}
		dials.Wait()
		select {
		case <-n.changed:
		case <-again.C:
		case <-ctx.Done():
			return
		}
	}
}

// count looks which nodes are connected.
func (n *neighbours) count(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, n.patient)
	defer cancel()
	peers, err := n.rpc.Swarm().Peers(ctx)
	now := make(map[peer.ID]bool, len(peers))
	for _, one := range peers {
		now[one.ID()] = true
	}
	if err != nil {
		n.logger.Debug("the IPFS node does not tell whom it is connected with", "err", err)
	}
	n.peersMu.Lock()
	defer n.peersMu.Unlock()
	n.connected = now
}

// dial has the node connect with another, and says whether it did.
func (n *neighbours) dial(ctx context.Context, info peer.AddrInfo) bool {
	if len(info.Addrs) == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, dialWait)
	defer cancel()
	if err := n.rpc.Swarm().Connect(ctx, info); err != nil {
		n.logger.Debug("the IPFS node did not connect", "with", info.ID, "err", err)
		return false
	}
	n.peersMu.Lock()
	defer n.peersMu.Unlock()
	n.connected = maps.Clone(n.connected)
	n.connected[info.ID] = true
	return true
}

// meet says whether the node is connected with one of those who have something, or can be.
// Who could not be met a short time ago costs no time.
func (n *neighbours) meet(ctx context.Context, holders []peer.AddrInfo) bool {
	if slices.ContainsFunc(holders, func(h peer.AddrInfo) bool { return n.Reaches(h.ID) }) {
		return true
	}
	for _, h := range holders[:min(len(holders), holdersAtOne)] {
		n.peersMu.Lock()
		wait := time.Since(n.missed[h.ID]) < missedFor
		n.peersMu.Unlock()
		if wait || h.ID == "" {
			continue
		}
		if n.reach(ctx, h) {
			return true
		}
		n.peersMu.Lock()
		n.missed[h.ID] = time.Now()
		n.peersMu.Unlock()
	}
	return false
}

// reach has the node connect with another. The dials of two that dial each other at the same
// moment can both fail, so one whose part it is to dial is waited for.
func (n *neighbours) reach(ctx context.Context, h peer.AddrInfo) bool {
	n.peersMu.Lock()
	theirs := h.ID < n.ID() && slices.ContainsFunc(n.wanted, func(w peer.AddrInfo) bool { return w.ID == h.ID })
	n.peersMu.Unlock()
	if !theirs {
		return n.dial(ctx, h)
	}
	for until := time.Now().Add(theirTurn); time.Now().Before(until) && gclock.Sleep(ctx, theirTurn/10) == nil; {
		if n.count(ctx); n.Reaches(h.ID) {
			return true
		}
	}
	return false
}

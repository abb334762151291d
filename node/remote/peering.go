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
	// dialInterval is how often the connections are listed and missing ones dialled.
	dialInterval    = 10 * time.Second
	peerDialTimeout = 5 * time.Second
	// inboundWait is how long to wait for a node that is expected to dial this one. unreachableFor is
	// how long an unreachable holder is skipped.
	inboundWait    = 1500 * time.Millisecond
	unreachableFor = time.Minute
	// maxHolderDials is the number of holders tried for one fetch.
	maxHolderDials = 4
)

// peering keeps the node connected to the nodes of the other peers.
type peering struct {
	*conn
	changed chan struct{} // capacity 1

	peersMu   sync.Mutex
	wanted    []peer.AddrInfo
	connected map[peer.ID]bool // as of the last query; copy on write
	failedAt  map[peer.ID]time.Time
}

// Peer replaces the set of nodes to stay connected to. In each pair the node with the lower ID
// dials, as with embedded nodes.
func (n *peering) Peer(infos []peer.AddrInfo) {
	n.peersMu.Lock()
	defer n.peersMu.Unlock()
	n.wanted = slices.Clone(infos)
	select {
	case n.changed <- struct{}{}:
	default:
	}
}

// Reaches reports whether the node is connected to the node id.
func (n *peering) Reaches(id peer.ID) bool {
	n.peersMu.Lock()
	defer n.peersMu.Unlock()
	return n.connected[id]
}

// Connected returns the IDs of the connected nodes.
func (n *peering) Connected() []peer.ID {
	n.peersMu.Lock()
	defer n.peersMu.Unlock()
	return slices.Sorted(maps.Keys(n.connected))
}

// run maintains the connections until ctx is cancelled.
func (n *peering) run(ctx context.Context) {
	again := time.NewTicker(dialInterval)
	defer again.Stop()
	for {
		n.refresh(ctx)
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

// refresh updates the set of connected nodes.
func (n *peering) refresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, n.quickTimeout)
	defer cancel()
	peers, err := n.rpc.Swarm().Peers(ctx)
	now := make(map[peer.ID]bool, len(peers))
	for _, one := range peers {
		now[one.ID()] = true
	}
	if err != nil {
		n.logger.Debug("cannot list the connections of the IPFS node", "err", err)
	}
	n.peersMu.Lock()
	defer n.peersMu.Unlock()
	n.connected = now
}

// dial connects the node to another and reports whether it succeeded.
func (n *peering) dial(ctx context.Context, info peer.AddrInfo) bool {
	if len(info.Addrs) == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, peerDialTimeout)
	defer cancel()
	if err := n.rpc.Swarm().Connect(ctx, info); err != nil {
		n.logger.Debug("IPFS node failed to connect to another node", "with", info.ID, "err", err)
		return false
	}
	n.peersMu.Lock()
	defer n.peersMu.Unlock()
	n.connected = maps.Clone(n.connected)
	n.connected[info.ID] = true
	return true
}

// connectAny reports whether the node is, or can be, connected to one of the holders. It skips
// those that were recently unreachable.
func (n *peering) connectAny(ctx context.Context, holders []peer.AddrInfo) bool {
	if slices.ContainsFunc(holders, func(h peer.AddrInfo) bool { return n.Reaches(h.ID) }) {
		return true
	}
	for _, h := range holders[:min(len(holders), maxHolderDials)] {
		n.peersMu.Lock()
		wait := time.Since(n.failedAt[h.ID]) < unreachableFor
		n.peersMu.Unlock()
		if wait || h.ID == "" {
			continue
		}
		if n.connect(ctx, h) {
			return true
		}
		n.peersMu.Lock()
		n.failedAt[h.ID] = time.Now()
		n.peersMu.Unlock()
	}
	return false
}

// connect connects the node to h. Simultaneous dials can both fail, so if h is expected to dial,
// connect waits for it instead.
func (n *peering) connect(ctx context.Context, h peer.AddrInfo) bool {
	n.peersMu.Lock()
	inbound := h.ID < n.ID() && slices.ContainsFunc(n.wanted, func(w peer.AddrInfo) bool { return w.ID == h.ID })
	n.peersMu.Unlock()
	if !inbound {
		return n.dial(ctx, h)
	}
	for until := time.Now().Add(inboundWait); time.Now().Before(until) && gclock.Sleep(ctx, inboundWait/10) == nil; {
		if n.refresh(ctx); n.Reaches(h.ID) {
			return true
		}
	}
	return false
}

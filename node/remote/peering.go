package remote

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/p2p/ring"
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
	origins originList

	peersMu   sync.Mutex
	wanted    []peer.AddrInfo
	connected map[peer.ID]bool // as of the last query; copy on write
	failedAt  map[peer.ID]time.Time
}

// Peer replaces the set of nodes to stay connected to. That is all of them, because the peer does
// not see when an external node needs one. Of two neighbours the one with the lower ID dials, as
// with embedded nodes.
func (p *peering) Peer(infos []peer.AddrInfo) {
	p.peersMu.Lock()
	defer p.peersMu.Unlock()
	p.wanted = slices.Clone(infos)
	notify(p.changed)
}

// Reaches reports whether the node is connected to the node id.
func (p *peering) Reaches(id peer.ID) bool {
	p.peersMu.Lock()
	defer p.peersMu.Unlock()
	return p.connected[id]
}

// Connected returns the IDs of the connected nodes.
func (p *peering) Connected() []peer.ID {
	p.peersMu.Lock()
	defer p.peersMu.Unlock()
	return slices.Sorted(maps.Keys(p.connected))
}

func (p *peering) run(ctx context.Context) {
	again := time.NewTicker(dialInterval)
	defer again.Stop()
	defer p.unlistOrigins(context.WithoutCancel(ctx), 0)
	for {
		p.unlistOrigins(ctx, originLease)
		p.refresh(ctx)
		p.peersMu.Lock()
		wanted, self := p.wanted, p.ID()
		p.peersMu.Unlock()
		neighbours := neighboursOf(self, wanted)
		var dials sync.WaitGroup
		for _, info := range wanted {
			if (self < info.ID || self != info.ID && !neighbours[info.ID]) && !p.Reaches(info.ID) {
				dials.Go(func() { p.dial(ctx, info) })
			}
		}
		dials.Wait()
		select {
		case <-p.changed:
		case <-again.C:
		case <-ctx.Done():
			return
		}
	}
}

// neighboursOf returns the nodes that stay connected to self even if they are embedded.
func neighboursOf(self peer.ID, nodes []peer.AddrInfo) map[peer.ID]bool {
	ids := make([]peer.ID, len(nodes))
	for i, info := range nodes {
		ids[i] = info.ID
	}
	return ring.Neighbours(self, ids)
}

func (p *peering) refresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, p.quickTimeout)
	defer cancel()
	peers, err := p.rpc.Swarm().Peers(ctx)
	now := make(map[peer.ID]bool, len(peers))
	for _, one := range peers {
		now[one.ID()] = true
	}
	if err != nil {
		p.logger.Debug("cannot list the connections of the IPFS node", "err", err)
	}
	p.peersMu.Lock()
	defer p.peersMu.Unlock()
	p.connected = now
}

// dial connects the node to another and reports whether it succeeded.
func (p *peering) dial(ctx context.Context, info peer.AddrInfo) bool {
	if len(info.Addrs) == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, peerDialTimeout)
	defer cancel()
	if err := p.rpc.Swarm().Connect(ctx, info); err != nil {
		p.logger.Debug("IPFS node failed to connect to another node", "with", info.ID, "err", err)
		return false
	}
	p.peersMu.Lock()
	defer p.peersMu.Unlock()
	p.connected = maps.Clone(p.connected)
	p.connected[info.ID] = true
	return true
}

// connectAny reports whether the node is, or can be, connected to one of the holders. It skips
// those that were recently unreachable.
func (p *peering) connectAny(ctx context.Context, holders []peer.AddrInfo) bool {
	if slices.ContainsFunc(holders, func(h peer.AddrInfo) bool { return p.Reaches(h.ID) }) {
		return true
	}
	for _, h := range holders[:min(len(holders), maxHolderDials)] {
		p.peersMu.Lock()
		wait := time.Since(p.failedAt[h.ID]) < unreachableFor
		p.peersMu.Unlock()
		if wait || h.ID == "" {
			continue
		}
		if p.connect(ctx, h) {
			return true
		}
		p.peersMu.Lock()
		p.failedAt[h.ID] = time.Now()
		p.peersMu.Unlock()
	}
	return false
}

// connect connects the node to h. Simultaneous dials can both fail, so if h is expected to dial,
// connect waits for it instead.
func (p *peering) connect(ctx context.Context, h peer.AddrInfo) bool {
	p.peersMu.Lock()
	inbound := h.ID < p.ID() && neighboursOf(p.ID(), p.wanted)[h.ID]
	p.peersMu.Unlock()
	if !inbound {
		return p.dial(ctx, h)
	}
	for until := time.Now().Add(inboundWait); time.Now().Before(until) && gclock.Sleep(ctx, inboundWait/10) == nil; {
		if p.refresh(ctx); p.Reaches(h.ID) {
			return true
		}
	}
	return false
}

package node

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Limits on the addresses that a node passes to the other members.
const (
	maxIntroduced      = 16
	maxIntroducedBytes = 512 // of one address
)

// introductions tracks the nodes named in 'ipfs swarm connect'. That command reaches one peer, and
// the pin or read that follows it may be served by any.
type introductions struct {
	dialing atomic.Bool // dialIntroduced is starting dials

	mu        sync.Mutex
	here      []string        // addresses given to this node, oldest first
	elsewhere []peer.AddrInfo // nodes given to the other members; replaced, never modified
}

// introduce adds addresses to those that Introduced returns, drops those of disconnected nodes, and
// returns the result.
func (n *Node) introduce(addrs []string) []string {
	in := &n.peers.introduced
	in.mu.Lock()
	defer in.mu.Unlock()
	all := append(slices.DeleteFunc(in.here, func(addr string) bool { return slices.Contains(addrs, addr) }), addrs...)
	all = slices.DeleteFunc(all, func(addr string) bool {
		info, err := peer.AddrInfoFromString(addr)
		return err != nil || len(addr) > maxIntroducedBytes || !n.Reaches(info.ID)
	})
	in.here = all[max(0, len(all)-maxIntroduced):]
	return slices.Clone(in.here)
}

// Introduced returns the latest addresses of the RPC command swarm/connect whose nodes are still connected.
func (n *Node) Introduced() []string { return n.introduce(nil) }

// SetIntroduced replaces the nodes that the other members list as Introduced. This node connects to
// them when it lacks a block. It keeps nodes, and may be called before Run.
func (n *Node) SetIntroduced(nodes []peer.AddrInfo) {
	in := &n.peers.introduced
	in.mu.Lock()
	defer in.mu.Unlock()
	in.elsewhere = nodes
}

// dialIntroduced dials the nodes of SetIntroduced in goroutines of dials, if bitswap wants a block.
func (p *peerManager) dialIntroduced(ctx context.Context, o *openNode, dials *sync.WaitGroup) {
	in := &p.introduced
	in.mu.Lock()
	nodes := in.elsewhere
	in.mu.Unlock()
	if len(nodes) == 0 || len(o.bitswap.GetWantlist()) == 0 || in.dialing.Swap(true) {
		return
	}
	dials.Go(func() {
		defer in.dialing.Store(false)
		for _, info := range nodes {
			p.startOriginDial(ctx, o, info, dials)
		}
	})
}

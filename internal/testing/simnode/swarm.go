package simnode

import (
	"context"
	"fmt"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/multiformats/go-multiaddr"
)

// Node is the IPFS node behind a Host.
type Node interface {
	Admits(peer.ID) bool
	Serve(ctx context.Context, to peer.ID, c cid.Cid) (blocks.Block, error)
}

// Swarm is the network between IPFS nodes. A connection lasts until it is closed, its link is cut, or
// one of its hosts leaves.
type Swarm struct {
	// BlockTime returns how long a block takes from one node to another. It may be nil.
	BlockTime func(from, to peer.ID, bytes int) time.Duration

	mu    sync.Mutex // also guards the hosts
	hosts map[peer.ID]*Host
	cuts  map[[2]peer.ID]bool
}

// NewSwarm returns a swarm without hosts.
func NewSwarm() *Swarm { return &Swarm{hosts: map[peer.ID]*Host{}, cuts: map[[2]peer.ID]bool{}} }

// Enter returns a new host for a node. It can connect once Open has been called.
func (s *Swarm) Enter(id peer.ID, at multiaddr.Multiaddr) *Host {
	s.Leave(id)
	h := &Host{swarm: s, id: id, at: at, conns: map[peer.ID]*conn{}, notifiees: map[network.Notifiee]bool{},
		handlers: map[protocol.ID]network.StreamHandler{}, requests: map[*request]bool{}}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hosts[id] = h
	return h
}

// Leave disconnects the host of a node for ever, if it has one.
func (s *Swarm) Leave(id peer.ID) {
	s.mu.Lock()
	h := s.hosts[id]
	delete(s.hosts, id)
	s.mu.Unlock()
	if h != nil {
		for _, c := range h.connections() {
			s.disconnect(h, c.remote.id)
		}
	}
}

// Cut blocks or unblocks the link between two nodes. A dial over a blocked link times out.
func (s *Swarm) Cut(a, b peer.ID, cut bool) {
	s.mu.Lock()
	s.cuts[pair(a, b)] = cut
	h := s.hosts[a]
	s.mu.Unlock()
	if cut && h != nil {
		s.disconnect(h, b)
	}
}

// Heal unblocks all links.
func (s *Swarm) Heal() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.cuts)
}

func pair(a, b peer.ID) [2]peer.ID { return [2]peer.ID{min(a, b), max(a, b)} }

func (s *Swarm) connect(ctx context.Context, from *Host, id peer.ID) error {
	s.mu.Lock()
	to, cut := s.hosts[id], s.cuts[pair(from.id, id)]
	open := to != nil && to != from && s.hosts[from.id] == from && to.node != nil && from.node != nil
	accepted := !cut && open && from.node.Admits(id) && to.node.Admits(from.id)
	var events []func()
	if accepted && from.conns[id] == nil {
		events = append(from.add(to, network.DirOutbound), to.add(from, network.DirInbound)...)
	}
	s.mu.Unlock()
	for _, send := range events {
		send()
	}
	switch {
	case cut:
		<-ctx.Done()
		return fmt.Errorf("dial %s: %w", id, ctx.Err())
	case !accepted:
		return fmt.Errorf("dial %s: connection refused", id)
	}
	return nil
}

func (s *Swarm) disconnect(h *Host, id peer.ID) {
	s.mu.Lock()
	var events []func()
	if c := h.conns[id]; c != nil {
		events = append(h.remove(id), c.remote.remove(h.id)...)
	}
	s.mu.Unlock()
	for _, send := range events {
		send()
	}
}

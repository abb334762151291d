package simnode

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/host/eventbus"
	"github.com/multiformats/go-multiaddr"
)

// Host is one run of a node in a Swarm.
type Host struct {
	swarm *Swarm
	id    peer.ID
	at    multiaddr.Multiaddr

	node      Node // nil until Open
	conns     map[peer.ID]*conn
	notifiees map[network.Notifiee]bool
	handlers  map[protocol.ID]network.StreamHandler
	requests  map[*request]bool
}

// Open lets the host connect, and serve the blocks of n.
func (h *Host) Open(n Node) {
	h.swarm.mu.Lock()
	defer h.swarm.mu.Unlock()
	h.node = n
}

// Libp2p returns the host with the methods that the embedded node calls. The others panic.
func (h *Host) Libp2p() host.Host { return p2pHost{h: h} }

func (h *Host) connections() []*conn {
	h.swarm.mu.Lock()
	defer h.swarm.mu.Unlock()
	return slices.Collect(maps.Values(h.conns))
}

func (h *Host) connTo(id peer.ID) *conn {
	h.swarm.mu.Lock()
	defer h.swarm.mu.Unlock()
	return h.conns[id]
}

// add records a connection, and returns the notifications to send once the caller has released Swarm.mu.
func (h *Host) add(remote *Host, direction network.Direction) (events []func()) {
	c := &conn{local: h, remote: remote, stats: network.Stats{Direction: direction, Opened: time.Now()}}
	h.conns[remote.id] = c
	for r := range h.requests {
		r.signal()
	}
	for n := range h.notifiees {
		events = append(events, func() { n.Connected(p2pNetwork{h: h}, c) })
	}
	return events
}

// remove is the reverse of add.
func (h *Host) remove(id peer.ID) (events []func()) {
	c := h.conns[id]
	delete(h.conns, id)
	for n := range h.notifiees {
		events = append(events, func() { n.Disconnected(p2pNetwork{h: h}, c) })
	}
	return events
}

type p2pHost struct {
	host.Host
	h *Host
}

func (p p2pHost) ID() peer.ID                      { return p.h.id }
func (p p2pHost) Addrs() []multiaddr.Multiaddr     { return []multiaddr.Multiaddr{p.h.at} }
func (p p2pHost) Network() network.Network         { return p2pNetwork{h: p.h} }
func (p p2pHost) ConnManager() connmgr.ConnManager { return connmgr.NullConnMgr{} }

// EventBus returns a bus without subscribers, because the simulation has no AutoNAT.
func (p p2pHost) EventBus() event.Bus  { return eventbus.NewBus() }
func (p p2pHost) Mux() protocol.Switch { return noProtocols{} }

func (p p2pHost) Connect(ctx context.Context, to peer.AddrInfo) error {
	return p.h.swarm.connect(ctx, p.h, to.ID)
}

func (p p2pHost) SetStreamHandler(id protocol.ID, handler network.StreamHandler) {
	p.h.swarm.mu.Lock()
	defer p.h.swarm.mu.Unlock()
	p.h.handlers[id] = handler
}

// NewStream uses the first protocol, and does not dial.
func (p p2pHost) NewStream(_ context.Context, to peer.ID, protocols ...protocol.ID) (network.Stream, error) {
	p.h.swarm.mu.Lock()
	defer p.h.swarm.mu.Unlock()
	c := p.h.conns[to]
	if c == nil || c.remote.handlers[protocols[0]] == nil {
		return nil, fmt.Errorf("%s is not connected, or does not support %s", to, protocols[0])
	}
	here, there := net.Pipe()
	go c.remote.handlers[protocols[0]](newStream(there, c.remote.conns[p.h.id]))
	return newStream(here, c), nil
}

type noProtocols struct{ protocol.Switch }

func (noProtocols) Protocols() []protocol.ID { return nil }

type p2pNetwork struct {
	network.Network
	h *Host
}

func (n p2pNetwork) Peers() (ids []peer.ID) {
	for _, c := range n.h.connections() {
		ids = append(ids, c.remote.id)
	}
	return ids
}

func (n p2pNetwork) ConnsToPeer(id peer.ID) []network.Conn {
	if c := n.h.connTo(id); c != nil {
		return []network.Conn{c}
	}
	return nil
}

func (n p2pNetwork) Connectedness(id peer.ID) network.Connectedness {
	if n.h.connTo(id) == nil {
		return network.NotConnected
	}
	return network.Connected
}

func (n p2pNetwork) ClosePeer(id peer.ID) error {
	n.h.swarm.disconnect(n.h, id)
	return nil
}

func (n p2pNetwork) Notify(to network.Notifiee) {
	n.h.swarm.mu.Lock()
	defer n.h.swarm.mu.Unlock()
	n.h.notifiees[to] = true
}

func (n p2pNetwork) StopNotify(to network.Notifiee) {
	n.h.swarm.mu.Lock()
	defer n.h.swarm.mu.Unlock()
	delete(n.h.notifiees, to)
}

// conn is one end of a connection.
type conn struct {
	network.Conn
	local, remote *Host
	stats         network.Stats
}

func (c *conn) RemotePeer() peer.ID     { return c.remote.id }
func (c *conn) Stat() network.ConnStats { return network.ConnStats{Stats: c.stats} }
func (c *conn) Close() error            { return p2pNetwork{h: c.local}.ClosePeer(c.remote.id) }

// streamBuffer holds a whole message, so that its writer does not wait for bytes that the reader leaves.
const streamBuffer = 32 << 10

type stream struct {
	network.Stream
	pipe net.Conn
	in   *bufio.Reader
	on   *conn
}

func newStream(pipe net.Conn, on *conn) stream {
	return stream{pipe: pipe, in: bufio.NewReaderSize(pipe, streamBuffer), on: on}
}

func (s stream) Read(p []byte) (int, error)     { return s.in.Read(p) }
func (s stream) Write(p []byte) (int, error)    { return s.pipe.Write(p) }
func (s stream) Close() error                   { return s.pipe.Close() }
func (s stream) Reset() error                   { return s.pipe.Close() }
func (s stream) SetDeadline(at time.Time) error { return s.pipe.SetDeadline(at) }
func (s stream) Conn() network.Conn             { return s.on }

package mesh

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// pollInterval is how often the machine's addresses and the membership of connected peers are read.
const pollInterval = time.Second

// Config configures a Mesh.
type Config struct {
	Host       host.Host // with the circuit transport
	Member     func(peer.ID) bool
	Interfaces *Interfaces     // with which Host corrects its addresses
	Transfers  network.Network // further connections to the same peers; may be nil
}

// Mesh relays between members and replaces their stale connections. Its user decides whom to dial.
type Mesh struct {
	Config
	dial     dialFunc
	tasks    sync.WaitGroup // started by Run
	checking sync.Map       // the connections that Check is watching
	down     sync.Map       // those of them whose path is down

	mu       sync.Mutex
	reserved map[network.Conn]bool // the connections to members that relay for this host
	attempts map[peer.ID]attempt   // to reach a member through them
}

// New returns a Mesh; Run starts it.
func New(c Config) *Mesh {
	return &Mesh{Config: c, dial: new(net.Dialer).DialContext, reserved: map[network.Conn]bool{}, attempts: map[peer.ID]attempt{}}
}

// Run serves the relay and maintains the connections to members until ctx is done.
func (m *Mesh) Run(ctx context.Context) error {
	service, err := m.serveRelay()
	if err != nil {
		return fmt.Errorf("start the relay for members: %w", err)
	}
	defer service.Close()
	defer m.tasks.Wait()
	changed := make(chan struct{}, 1)
	signal := func(network.Network, network.Conn) {
		select {
		case changed <- struct{}{}:
		default:
		}
	}
	events := &network.NotifyBundle{ConnectedF: signal, DisconnectedF: signal}
	m.Host.Network().Notify(events)
	defer m.Host.Network().StopNotify(events)
	m.followInterfaces(ctx)
	maintained, poll := map[network.Conn]context.CancelFunc{}, time.NewTimer(pollInterval)
	for {
		m.followConns(ctx, maintained)
		select {
		case <-changed:
		case <-poll.C:
			poll.Reset(backoff.UntilPoll(pollInterval))
			m.followInterfaces(ctx)
		case <-ctx.Done():
			return nil
		}
	}
}

// followConns starts a task for each new connection to a member, and stops those of closed ones.
func (m *Mesh) followConns(ctx context.Context, maintained map[network.Conn]context.CancelFunc) {
	maps.DeleteFunc(maintained, func(c network.Conn, stop context.CancelFunc) bool {
		closed := c.IsClosed()
		if closed {
			stop()
		}
		return closed
	})
	for _, c := range m.Host.Network().Conns() {
		if maintained[c] != nil || c.IsClosed() || c.Stat().Limited || !m.Member(c.RemotePeer()) {
			continue
		}
		open, stop := context.WithCancel(ctx)
		maintained[c] = stop
		m.dropSuperseded(ctx, c)
		if isRelayed(c) {
			m.tasks.Go(func() { m.preferDirect(open, c) })
		} else {
			m.tasks.Go(func() { m.holdReservation(open, c) })
		}
	}
}

func (m *Mesh) followInterfaces(ctx context.Context) {
	machine, err := manet.InterfaceMultiaddrs()
	if err != nil {
		return // libp2p logs the same error
	}
	if lost := m.Interfaces.update(machine, m.Host.Network().ListenAddresses()); len(lost) > 0 {
		m.dropFrom(ctx, lost)
	}
}

func (m *Mesh) conns(id peer.ID) []network.Conn {
	conns := m.Host.Network().ConnsToPeer(id)
	if m.Transfers != nil {
		conns = append(conns, m.Transfers.ConnsToPeer(id)...)
	}
	return conns
}

func (m *Mesh) directConns(id peer.ID) []network.Conn {
	return slices.DeleteFunc(m.conns(id), isRelayed)
}

func isRelayed(c network.Conn) bool { return Relayed(c.RemoteMultiaddr()) }

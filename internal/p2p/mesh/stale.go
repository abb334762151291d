package mesh

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// outageAfter is how long a machine must leave TCP handshakes unanswered for its path to count as down.
	outageAfter = 2500 * time.Millisecond
	// recoveryGrace and one round trip are the time for a connection to answer once its path is back.
	recoveryGrace = 100 * time.Millisecond
	// staleAfter is the time for a connection to answer when one of its ends appears to have moved.
	staleAfter = time.Second
	// concurrentDials is how far apart two connections may open when both sides dial at once.
	concurrentDials = 3 * time.Second
	redialTimeout   = 3 * time.Second
)

// Check pings the connections to a member. If the network path is down, it waits until that is back,
// and replaces those that are still silent: their next retransmission may be as far away as the outage
// was long. A frozen or busy member keeps its connections, because its kernel answers.
func (m *Mesh) Check(ctx context.Context, id peer.ID) {
	var checks sync.WaitGroup
	defer checks.Wait()
	for _, c := range m.directConns(id) {
		if _, busy := m.checking.LoadOrStore(c, true); busy {
			continue
		}
		checks.Go(func() {
			defer m.checking.Delete(c)
			silent, stop := ping(ctx, c)
			defer stop()
			defer m.down.Delete(c)
			if backoff.Sleep(silent, RetryInterval) && m.dial.awaitRecovery(silent, m.probeAddress(c), func() { m.avoidRelay(c) }) {
				m.replace(ctx, c)
			}
		})
	}
}

// awaitRecovery reports whether the path to a TCP address is down, and is back before ctx ends. It
// calls wentDown in between.
func (dial dialFunc) awaitRecovery(ctx context.Context, address string, wentDown func()) bool {
	first, cancel := context.WithTimeout(ctx, outageAfter)
	defer cancel()
	conn, err := dial.hedged(first, "tcp", address)
	down, roundTrip := NoPath(err), time.Duration(0)
	if down {
		wentDown()
		conn, roundTrip, err = dial.untilAnswered(ctx, "tcp", address)
	}
	if err == nil {
		_ = conn.Close() // only a probe
	}
	return down && (err == nil || errors.Is(err, syscall.ECONNREFUSED)) && backoff.Sleep(ctx, recoveryGrace+roundTrip)
}

// probeAddress returns the IP address of a connection's other end, with the member's TCP port.
func (m *Mesh) probeAddress(c network.Conn) string {
	remote, listen := c.RemoteMultiaddr(), m.Host.Peerstore().Addrs(c.RemotePeer())
	if c.Stat().Direction == network.DirOutbound {
		listen = slices.Insert(listen, 0, remote)
	}
	port, _ := remote.ValueForProtocol(multiaddr.P_UDP) // if it has none, a refusal will do
	for _, addr := range listen {
		if tcp, err := addr.ValueForProtocol(multiaddr.P_TCP); err == nil && !Relayed(addr) {
			port = tcp
			break
		}
	}
	return net.JoinHostPort(ipOf(remote).String(), port)
}

// dropSuperseded closes the silent connections that a member had before fresh. It has restarted or
// moved, and libp2p would go on using the connection that has the most streams.
func (m *Mesh) dropSuperseded(ctx context.Context, fresh network.Conn) {
	for _, c := range m.conns(fresh.RemotePeer()) {
		if fresh.Stat().Opened.Sub(c.Stat().Opened) > concurrentDials {
			m.tasks.Go(func() { m.replaceIfSilent(ctx, c) })
		}
	}
}

// dropFrom replaces the connections to members from addresses that this machine has lost.
func (m *Mesh) dropFrom(ctx context.Context, lost []netip.Addr) {
	for _, id := range m.Host.Network().Peers() {
		if !m.Member(id) {
			continue
		}
		for _, c := range m.directConns(id) {
			if local := ipOf(c.LocalMultiaddr()); slices.Contains(lost, local) {
				m.tasks.Go(func() { m.replace(ctx, c) })
			} else if local.IsUnspecified() { // QUIC
				m.tasks.Go(func() { m.replaceIfSilent(ctx, c) })
			}
		}
	}
}

func (m *Mesh) replaceIfSilent(ctx context.Context, c network.Conn) {
	silent, stop := ping(ctx, c)
	defer stop()
	if backoff.Sleep(silent, staleAfter) {
		m.replace(ctx, c)
	}
}

func (m *Mesh) replace(ctx context.Context, c network.Conn) {
	_ = c.Close() // it is closed even on error
	m.dialDirect(ctx, c.RemotePeer())
}

// dialDirect tries once to get a connection without a relay, regardless of libp2p's backoff.
func (m *Mesh) dialDirect(ctx context.Context, id peer.ID) bool {
	ctx, cancel := context.WithTimeout(network.WithForceDirectDial(ctx, "member"), redialTimeout)
	defer cancel()
	_, err := m.Host.Network().DialPeer(ctx, id)
	return err == nil
}

// ping opens an empty stream, which every libp2p host answers or resets. The returned context ends
// with that, or with the connection.
func ping(ctx context.Context, c network.Conn) (silent context.Context, stop func()) {
	silent, stop = context.WithCancel(ctx)
	go func() { // not awaited: ending a stream blocks while the connection is full
		defer stop()
		s, err := c.NewStream(silent)
		for errors.Is(err, context.DeadlineExceeded) && silent.Err() == nil {
			s, err = c.NewStream(silent)
		}
		if err != nil {
			return
		}
		context.AfterFunc(silent, func() { _ = s.Reset() })
		_ = s.CloseWrite() // the read fails too
		_, _ = s.Read(make([]byte, 1))
	}()
	return silent, stop
}

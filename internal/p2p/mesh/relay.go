package mesh

import (
	"context"
	"io"
	"math"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/proto"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/relay"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// relayProtocol is the name under which members advertise libp2p's hop protocol. Under its own, a
	// public node behind NAT would choose a member as its relay, and announce an address that refuses outsiders.
	relayProtocol = "/holdfast/circuit/1"
	// reservationTTL makes a reservation last as long as its connection, whatever the two clocks say.
	reservationTTL = 200 * 365 * 24 * time.Hour
	relayBuffer    = 16 << 10

	relayDelay    = time.Second // the head start of a direct dial
	relaysPerDial = 4
	maxRelayPause = 8 * time.Second // between attempts to reach a member through relays
	maxRetryPause = 30 * time.Second
	// drainTime is how long the streams of a relayed connection may go on beside a direct one.
	drainTime = 10 * time.Second
)

// serveRelay starts libp2p's circuit relay, for members only and without limits on data or time.
func (m *Mesh) serveRelay() (io.Closer, error) {
	return relay.New(hopServer{m.Host}, relay.WithACL(membersOnly{m}), relay.WithResources(relay.Resources{
		ReservationTTL: reservationTTL, BufferSize: relayBuffer, MaxCircuits: math.MaxInt,
		MaxReservations: math.MaxInt, MaxReservationsPerIP: math.MaxInt, MaxReservationsPerASN: math.MaxInt}))
}

type membersOnly struct{ mesh *Mesh }

func (a membersOnly) AllowReserve(id peer.ID, _ multiaddr.Multiaddr) bool { return a.mesh.Member(id) }

func (a membersOnly) AllowConnect(from peer.ID, _ multiaddr.Multiaddr, to peer.ID) bool {
	return a.mesh.Member(from) && a.mesh.Member(to) && len(a.mesh.directConns(to)) > 0
}

// hopServer serves the hop protocol under both names, and advertises only relayProtocol.
type hopServer struct{ host.Host }

func (h hopServer) SetStreamHandler(hop protocol.ID, handler network.StreamHandler) {
	h.SetStreamHandlerMatch(relayProtocol, func(id protocol.ID) bool { return id == hop || id == relayProtocol }, handler)
}

func (h hopServer) RemoveStreamHandler(protocol.ID) { h.Host.RemoveStreamHandler(relayProtocol) }

// hopClient opens streams of relayProtocol that end with their context, which client.Reserve ignores.
type hopClient struct{ host.Host }

func (h hopClient) NewStream(ctx context.Context, to peer.ID, _ ...protocol.ID) (network.Stream, error) {
	s, err := h.Host.NewStream(network.WithNoDial(ctx, "reservation"), to, relayProtocol)
	if err == nil {
		context.AfterFunc(ctx, func() { _ = s.Reset() })
	}
	return s, err
}

// holdReservation asks the member at the other end of c to relay for this host, until ctx ends.
// The member refuses until it has learned of this one.
func (m *Mesh) holdReservation(ctx context.Context, c network.Conn) {
	for retry := backoff.New(RetryInterval, maxRetryPause); !m.reserve(ctx, c.RemotePeer()); {
		// Asking an earlier release again would keep an idle connection open.
		for offered := protocol.ID(""); offered == ""; {
			if !retry.Wait(ctx) {
				return
			}
			offered, _ = m.Host.Peerstore().FirstSupportedProtocol(c.RemotePeer(), relayProtocol)
		}
	}
	m.mu.Lock()
	m.reserved[c] = true
	clear(m.attempts) // this relay may reach them
	m.mu.Unlock()
	<-ctx.Done()
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.reserved, c)
}

func (m *Mesh) reserve(ctx context.Context, at peer.ID) bool {
	ctx, cancel := context.WithTimeout(ctx, maxRetryPause)
	defer cancel()
	_, err := client.Reserve(ctx, hopClient{m.Host}, peer.AddrInfo{ID: at})
	return err == nil
}

// Dial calls direct, which dials a member. If that fails or takes long, it also dials through the members
// that mayRelay selects, until ctx ends at the latest. The caller clears libp2p's backoff, and retries.
// It should select standing connections: attempts for a member that is down would keep others open.
func (m *Mesh) Dial(ctx context.Context, id peer.ID, mayRelay func(peer.ID) bool, direct func()) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		direct()
	}()
	select {
	case <-ended:
	case <-time.After(relayDelay):
	}
	if m.Host.Network().Connectedness(id) != network.Connected {
		m.dialRelayed(ctx, id, m.chooseRelays(id, mayRelay))
	}
	<-ended
}

func (m *Mesh) dialRelayed(ctx context.Context, id peer.ID, relays []peer.ID) {
	store := m.Host.Peerstore()
	if len(relays) == 0 {
		return
	}
	circuits := make([]multiaddr.Multiaddr, len(relays))
	for i, via := range relays {
		circuits[i] = multiaddr.StringCast("/p2p/" + via.String() + "/p2p-circuit")
	}
	store.AddAddrs(id, circuits, peerstore.TempAddrTTL)
	// libp2p would not dial beside a connection through a public relay, which carries no blocks.
	for _, c := range m.Host.Network().ConnsToPeer(id) {
		if c.Stat().Limited && time.Since(c.Stat().Opened) > drainTime { // hole punching has had its time
			_ = c.Close() // it is closed even on error
		}
	}
	_, err := m.Host.Network().DialPeer(ctx, id)
	store.SetAddrs(id, circuits, 0) // so that other dials are direct
	for _, via := range relays {
		_ = store.RemoveProtocols(via, proto.ProtoIDv2Hop) // the dial has added it; see relayProtocol
	}
	if err == nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.attempts, id)
	}
}

type attempt struct {
	at    time.Time
	pause time.Duration // until the next
}

// chooseRelays returns a random few of this host's relays, or none if they were tried recently: most
// members that cannot be dialed are down.
func (m *Mesh) chooseRelays(to peer.ID, mayRelay func(peer.ID) bool) []peer.ID {
	m.mu.Lock()
	defer m.mu.Unlock()
	last := m.attempts[to]
	if time.Since(last.at) < last.pause {
		return nil
	}
	m.attempts[to] = attempt{time.Now(), min(last.pause+RetryInterval, maxRelayPause)}
	return m.usableRelays(to, mayRelay)
}

// usableRelays is chooseRelays without the pauses. The caller holds m.mu.
func (m *Mesh) usableRelays(to peer.ID, mayRelay func(peer.ID) bool) (relays []peer.ID) {
	for c := range m.reserved {
		if _, down := m.down.Load(c); down {
			continue
		}
		if via := c.RemotePeer(); len(relays) < relaysPerDial && via != to && !slices.Contains(relays, via) && mayRelay(via) {
			relays = append(relays, via)
		}
	}
	return relays
}

// avoidRelay records that the path of a connection is down. If there are other relays, it closes the
// circuits through that member, which would stay silent for up to a minute.
func (m *Mesh) avoidRelay(lost network.Conn) {
	m.down.Store(lost, true)
	m.mu.Lock()
	replaceable := m.reserved[lost] && len(m.usableRelays(lost.RemotePeer(), m.Member)) > 0
	m.mu.Unlock()
	if !replaceable {
		return
	}
	for _, c := range m.Host.Network().Conns() {
		if isRelayed(c) && relayOf(c.RemoteMultiaddr()) == lost.RemotePeer() {
			_ = c.Close() // it is closed even on error
		}
	}
}

// preferDirect dials the member at the other end of a relayed connection until there is a direct one,
// which libp2p uses for new streams. Then it closes c, because the streams of Raft and bitswap never end.
func (m *Mesh) preferDirect(ctx context.Context, c network.Conn) {
	for retry := backoff.New(RetryInterval, maxRetryPause); ; {
		if m.dialDirect(ctx, c.RemotePeer()) && backoff.Sleep(ctx, drainTime) && len(m.directConns(c.RemotePeer())) > 0 ||
			ctx.Err() == nil && !m.Member(c.RemotePeer()) {
			_ = c.Close() // it is closed even on error
			return
		}
		if !retry.Wait(ctx) {
			return
		}
	}
}

package swarm

import (
	"context"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/proto"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/internal/p2p/mesh"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// relayedPair returns two members that are connected through a third, and a non-member that is
// connected to that. Only the third listens. Each was opened before a rotation of the secret.
func relayedPair(t *testing.T) (via, a, b, outsider *mesh.Mesh) {
	var running sync.WaitGroup
	keys := NewKeyring(newSecret())
	member := func(id peer.ID) bool { return id != outsider.Host.ID() }
	open := func(listen ...string) *mesh.Mesh {
		h, err := Open(Config{Key: newKey(t), Secret: newSecret(), Keys: keys, Listen: listen, Connections: 64, Gater: NewGater()})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { running.Wait(); _ = h.Close() })
		return mesh.New(mesh.Config{Host: h, Member: member, Interfaces: new(mesh.Interfaces)})
	}
	via, a, b, outsider = open("/ip4/127.0.0.1/tcp/0"), open(), open(), open()
	for _, m := range []*mesh.Mesh{via, a, b} {
		running.Go(func() {
			if err := m.Run(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
	for _, m := range []*mesh.Mesh{a, b, outsider} {
		if err := m.Host.Connect(t.Context(), peer.AddrInfo{ID: via.Host.ID(), Addrs: via.Host.Addrs()}); err != nil {
			t.Fatal(err)
		}
	}
	pollUntil(t, "a relayed connection", func() bool {
		a.Host.Network().(*swarm.Swarm).Backoff().Clear(b.Host.ID())
		a.Dial(t.Context(), b.Host.ID(), a.Member, func() {})
		return a.Host.Network().Connectedness(b.Host.ID()) == network.Connected
	})
	return via, a, b, outsider
}

func pollUntil(t *testing.T, what string, done func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for !done() {
		if !backoff.Sleep(ctx, 50*time.Millisecond) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

func TestRelayHasNoDataLimitAndServesOnlyMembers(t *testing.T) {
	t.Parallel()
	via, a, b, outsider := relayedPair(t)
	const size = 4 << 20 // libp2p's default limit is 128 KiB
	b.Host.SetStreamHandler("/test", func(s network.Stream) {
		defer s.Close()
		_, _ = s.Write(make([]byte, size)) // the reader counts
	})
	s, err := a.Host.NewStream(t.Context(), b.Host.ID(), "/test")
	if err != nil {
		t.Fatal(err)
	}
	if n, err := io.Copy(io.Discard, s); n != size {
		t.Errorf("%d bytes arrived: %v", n, err)
	}
	if hop, _ := a.Host.Peerstore().FirstSupportedProtocol(via.Host.ID(), proto.ProtoIDv2Hop); hop != "" {
		t.Error("the member looks like a public relay")
	}
	if _, err := client.Reserve(t.Context(), outsider.Host, peer.AddrInfo{ID: via.Host.ID()}); err == nil {
		t.Error("a non-member got a reservation")
	}
	circuit := multiaddr.StringCast("/p2p/" + via.Host.ID().String() + "/p2p-circuit")
	if outsider.Host.Connect(t.Context(), peer.AddrInfo{ID: b.Host.ID(), Addrs: []multiaddr.Multiaddr{circuit}}) == nil {
		t.Error("a non-member connected through the relay")
	}
}

func TestDirectConnectionReplacesARelayedOne(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	_, a, b, _ := relayedPair(t)
	if err := b.Host.Network().Listen(multiaddr.StringCast("/ip4/127.0.0.1/tcp/0")); err != nil {
		t.Fatal(err)
	}
	pollUntil(t, "only a direct connection", func() bool {
		conns := a.Host.Network().ConnsToPeer(b.Host.ID())
		return len(conns) > 0 && !slices.ContainsFunc(conns, func(c network.Conn) bool { return mesh.Relayed(c.RemoteMultiaddr()) })
	})
}

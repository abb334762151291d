package swarm

import (
	"io"
	"testing"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"

	"github.com/holdfast-ipfs/holdfast/api"
)

const urgentProtocol = "/test/urgent"

func openTransferHost(t *testing.T, secret []byte, listen ...string) host.Host {
	t.Helper()
	h, err := Open(Config{Key: newKey(t), Secret: secret, Listen: listen, Connections: 64, Urgent: urgentProtocol})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	return h
}

// serveNames answers each stream with the name of its protocol, and keeps it open.
func serveNames(hosts ...host.Host) {
	for _, h := range hosts {
		for _, id := range append(transferProtocols[:], urgentProtocol, api.RPCProtocol) {
			h.SetStreamHandler(id, func(s network.Stream) {
				_, _ = io.WriteString(s, string(s.Protocol()))
				_, _ = io.Copy(io.Discard, s)
				_ = s.Reset()
			})
		}
	}
}

// openStream opens a stream, checks that it reached the right handler, and reports whether it uses
// a transfer connection.
func openStream(t *testing.T, from, to host.Host, id protocol.ID) (s network.Stream, transfer bool) {
	t.Helper()
	if err := from.Connect(t.Context(), peer.AddrInfo{ID: to.ID(), Addrs: to.Addrs()}); err != nil {
		t.Fatal(err)
	}
	s, err := from.NewStream(t.Context(), to.ID(), id)
	if err != nil {
		t.Fatal(err)
	}
	name := make([]byte, len(id))
	if _, err := io.ReadFull(s, name); err != nil || string(name) != string(id) {
		t.Fatalf("a stream of %s got %q, %v", id, name, err)
	}
	return s, s.Conn().ConnState().StreamMultiplexer == transferMuxer
}

func TestBlocksAvoidTheUrgentConnection(t *testing.T) {
	secret := newSecret()
	a, b := openTransferHost(t, secret, "/ip4/127.0.0.1/tcp/0"), openTransferHost(t, secret, "/ip4/127.0.0.1/tcp/0")
	serveNames(a, b)
	if _, transfer := openStream(t, a, b, api.BlocksProtocol); transfer {
		t.Error("a second connection was made although the first has no urgent stream")
	}
	openStream(t, a, b, urgentProtocol)
	var last network.Stream
	for _, pair := range [][2]host.Host{{a, b}, {b, a}} {
		for _, id := range transferProtocols {
			var transfer bool
			if last, transfer = openStream(t, pair[0], pair[1], id); !transfer {
				t.Errorf("%s shares the connection of the urgent stream", id)
			}
		}
		if _, transfer := openStream(t, pair[0], pair[1], api.RPCProtocol); transfer {
			t.Error("RPC uses the transfer connection")
		}
	}
	if err := a.Network().ClosePeer(b.ID()); err != nil {
		t.Fatal(err)
	}
	if _, err := last.Read(make([]byte, 1)); err == nil {
		t.Error("a transfer outlives the connection to its peer")
	}
}

func TestBlocksShareTheConnectionIfTheyMust(t *testing.T) {
	secret := newSecret()
	older, err := libp2p.New(libp2p.PrivateNetwork(secret), libp2p.Transport(tcp.NewTCPTransport), libp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0"))
	if err != nil {
		t.Fatal(err)
	}
	defer older.Close()
	for name, other := range map[string]host.Host{"older peer": older, "peer that does not listen": openTransferHost(t, secret)} {
		h := openTransferHost(t, secret, "/ip4/127.0.0.1/tcp/0")
		serveNames(h, other)
		openStream(t, other, h, urgentProtocol)
		if _, transfer := openStream(t, h, other, api.BlocksProtocol); transfer {
			t.Errorf("%s: got a transfer connection", name)
		}
	}
}

func TestUnknownTransferProtocolIsRefused(t *testing.T) {
	secret := newSecret()
	a, b := openTransferHost(t, secret), openTransferHost(t, secret, "/ip4/127.0.0.1/tcp/0")
	serveNames(b)
	b.RemoveStreamHandler(transferProtocols[0])
	openStream(t, a, b, urgentProtocol)
	for _, index := range []byte{0, byte(len(transferProtocols)), 255} {
		s, err := a.(*transferHost).transfers.NewStream(t.Context(), b.ID())
		if err != nil {
			t.Fatal(err)
		}
		_, _ = s.Write([]byte{index}) // a failure also shows in the read
		if n, err := s.Read(make([]byte, 1)); err == nil {
			t.Errorf("protocol %d was answered with %d bytes", index, n)
		}
	}
}

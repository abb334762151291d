package node

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

var transports = map[string]string{
	"tcp":       "/ip4/127.0.0.1/tcp/0",
	"websocket": "/ip4/127.0.0.1/tcp/0/ws",
	"quic":      "/ip4/127.0.0.1/udp/0/quic-v1",
}

// foreign starts a node that accepts connections with others.
func foreign(t *testing.T, listen string, others ...*Node) *Node {
	c := testConfig(t)
	c.SwarmListen, c.StallTimeout, c.StallLimit = []string{listen}, 300*time.Millisecond, 2
	for _, n := range others {
		c.Admit = append(c.Admit, n.ID())
	}
	return start(t, c)
}

// On every transport, a non-member cannot connect to a private node or fetch from it. It can once
// it is a member, and is disconnected when it is removed.
func TestForeignNodeIsRefused(t *testing.T) {
	slow.Test(t)
	for name, listen := range transports {
		t.Run(name, func(t *testing.T) {
			ctx := testContext(t)
			c := testConfig(t)
			c.SwarmListen = []string{listen}
			n := start(t, c)
			other := foreign(t, listen, n)
			events := watchConnections(n)
			secret, second := rawBlock(t, []byte("secret")), rawBlock(t, []byte("another"))
			if err := n.PutBlocks(ctx, []blocks.Block{secret, second}); err != nil {
				t.Fatal(err)
			}
			for range 3 {
				// The dialler may briefly consider itself connected.
				_ = other.ops.open.core.PeerHost.Connect(ctx, info(n))
			}
			if err := other.Fetch(ctx, dataPin(secret.Cid()), []peer.AddrInfo{info(n)}, nil, nil); !errors.Is(err, api.ErrUnavailable) {
				t.Errorf("a foreign node fetches: %v", err)
			}
			if err := n.ops.open.core.PeerHost.Connect(ctx, info(other)); err == nil {
				t.Error("a private node dials a foreign one")
			}
			if got := events.seen(other.ID()); got != 0 || connected(n.ops.open, other.ID()) {
				t.Errorf("%d connections came to be", got)
			}

			joinCluster(n, other)
			waitConnected(t, ctx, n, other.ID())
			waitConnected(t, ctx, other, n.ID())
			err := error(api.ErrUnavailable)
			for errors.Is(err, api.ErrUnavailable) && ctx.Err() == nil { // on a busy machine the short stall timeout can end a fetch
				err = other.Fetch(ctx, dataPin(secret.Cid()), []peer.AddrInfo{info(n)}, nil, nil)
			}
			if err != nil {
				t.Errorf("a member fetches: %v", err)
			}
			gone := events.gone(other.ID())
			n.Peer(nil)
			select {
			case <-gone:
			case <-ctx.Done():
				t.Fatal("a former member stays connected")
			}
			if err := other.Fetch(ctx, dataPin(second.Cid()), []peer.AddrInfo{info(n)}, nil, nil); !errors.Is(err, api.ErrUnavailable) {
				t.Errorf("a former member fetches: %v", err)
			}
		})
	}
}

// A new member connects promptly although its first dials were refused.
func TestNewMemberConnectsPromptly(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	a, b := start(t, testConfig(t)), start(t, testConfig(t))
	lower, higher := a, b
	if b.ID() < a.ID() {
		lower, higher = b, a
	}
	_ = lower.ops.open.core.PeerHost.Connect(ctx, info(higher)) // refused by the dialler
	lower.Peer([]peer.AddrInfo{info(higher)})
	_ = lower.ops.open.core.PeerHost.Connect(ctx, info(higher)) // refused by the listener
	higher.Peer([]peer.AddrInfo{info(lower)})
	waitConnected(t, ctx, higher, lower.ID())
}

// Only the nodes named in the config are admitted.
func TestAdmittedNodes(t *testing.T) {
	ctx := testContext(t)
	friend := foreign(t, transports["tcp"])
	c := testConfig(t)
	c.Admit = []peer.ID{friend.ID()}
	n := start(t, c)
	friend.Peer([]peer.AddrInfo{info(n)})
	blk := rawBlock(t, []byte("for a friend"))
	if err := friend.PutBlocks(ctx, []blocks.Block{blk}); err != nil {
		t.Fatal(err)
	}
	n.Peer(nil) // independent of membership
	if err := n.Fetch(ctx, dataPin(blk.Cid()), []peer.AddrInfo{info(friend)}, nil, nil); err != nil {
		t.Errorf("from a node that is admitted: %v", err)
	}
	for _, c := range []Config{{Public: true}, {Private: true}} {
		if (&peerManager{config: c}).admits("anybody") != true {
			t.Errorf("%+v refuses", c)
		}
	}
	bootstrap := (&peerManager{config: Config{Bootstrap: []string{info(friend).Addrs[0].String() + "/p2p/" + friend.ID().String()}}})
	if !bootstrap.admits(friend.ID()) || bootstrap.admits(n.ID()) {
		t.Error("bootstrap peers are admitted, and no others")
	}
}

// The errors for connecting to a non-member give the reason.
func TestRefusalsGiveReason(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	c := testConfig(t)
	c.StallTimeout, c.StallLimit = 200*time.Millisecond, 1
	n := start(t, c)
	other := foreign(t, transports["tcp"], n)
	address := other.Addresses()[0].String()
	code, body := rpc(t, n, "swarm/connect?arg="+url.QueryEscape(address))
	if code != http.StatusForbidden || !strings.Contains(body, "ipfs.public is false") || !strings.Contains(body, other.ID().String()) {
		t.Errorf("swarm/connect: %d %s", code, body)
	}
	if code, body := rpc(t, n, "swarm/connect?arg="+url.QueryEscape(info(other).Addrs[0].String())); code == http.StatusOK {
		t.Errorf("swarm/connect without an ID: %s", body)
	}
	origin := rawBlock(t, []byte("elsewhere"))
	if err := other.PutBlocks(ctx, []blocks.Block{origin}); err != nil {
		t.Fatal(err)
	}
	err := n.Fetch(ctx, dataPin(origin.Cid()), []peer.AddrInfo{info(other)}, nil, nil)
	if !errors.Is(err, api.ErrUnavailable) || !strings.Contains(err.Error(), "ipfs.admit") || !strings.Contains(err.Error(), other.ID().String()) {
		t.Errorf("fetch from an origin: %v", err)
	}
	if connected(n.ops.open, other.ID()) {
		t.Error("connected")
	}
}

// connections records the events of a node's swarm.
type connections struct {
	network network.Network
	opened  chan peer.ID
}

func watchConnections(n *Node) *connections {
	c := &connections{network: n.ops.open.core.PeerHost.Network(), opened: make(chan peer.ID, 256)}
	c.network.Notify(&network.NotifyBundle{ConnectedF: func(_ network.Network, conn network.Conn) { c.opened <- conn.RemotePeer() }})
	return c
}

// seen returns how many connections with a peer were opened since watching began.
func (c *connections) seen(id peer.ID) int {
	var all []peer.ID
	for len(c.opened) > 0 {
		all = append(all, <-c.opened)
	}
	return len(slices.DeleteFunc(all, func(p peer.ID) bool { return p != id }))
}

// gone returns a channel that is closed when the last connection with a peer ends.
func (c *connections) gone(id peer.ID) <-chan struct{} {
	ctx, cancel := context.WithCancel(context.Background())
	c.network.Notify(&network.NotifyBundle{DisconnectedF: func(nw network.Network, conn network.Conn) {
		if conn.RemotePeer() == id && nw.Connectedness(id) != network.Connected {
			cancel()
		}
	}})
	return ctx.Done()
}

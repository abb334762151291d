package node

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/multiformats/go-multiaddr"
)

// lopsided is a host whose dials succeed at once for one peer and hang for all others.
type lopsided struct {
	host.Host
	answers peer.ID

	mu     sync.Mutex
	met    bool
	dialed map[peer.ID]int
}

func (l *lopsided) Network() network.Network { return lopsidedNetwork{lopsided: l} }

type lopsidedNetwork struct {
	network.Network
	*lopsided
}

func (l lopsidedNetwork) Connectedness(id peer.ID) network.Connectedness {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.met && id == l.answers {
		return network.Connected
	}
	return network.NotConnected
}

func (l *lopsided) Connect(ctx context.Context, info peer.AddrInfo) error {
	l.mu.Lock()
	if l.dialed == nil {
		l.dialed = map[peer.ID]int{}
	}
	l.dialed[info.ID]++
	l.mu.Unlock()
	if info.ID != l.answers {
		<-ctx.Done()
		return ctx.Err()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.met = true
	return nil
}

// A fetch with two holders does not wait for the unreachable one.
func TestUnreachableHolderDoesNotBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &openNode{core: &core.IpfsNode{Identity: "self", PeerHost: &lopsided{answers: "here"}}}
		n := &peerManager{logger: slog.New(slog.DiscardHandler)}
		at := []multiaddr.Multiaddr{multiaddr.StringCast("/ip4/127.0.0.1/tcp/1")}
		n.members = map[peer.ID]peer.AddrInfo{"gone": {}, "here": {}}
		began := time.Now()
		n.connect(t.Context(), o, []peer.AddrInfo{{ID: "gone", Addrs: at}, {ID: "here", Addrs: at}})
		if !connected(o, "here") || time.Since(began) > 0 {
			t.Errorf("connected: %v, after %v", connected(o, "here"), time.Since(began))
		}
	})
}

// All origins of a pin are dialled together, after the other holders, with backoff. A members-only node does not dial
// non-members, and origins never bypass the address filters.
func TestOriginsAreDialled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var origins []peer.AddrInfo
		for _, id := range []peer.ID{"a", "b", "c", "d", "e", "f", "friend"} {
			origins = append(origins, peer.AddrInfo{ID: id, Addrs: []multiaddr.Multiaddr{multiaddr.StringCast("/ip4/10.0.0.1/tcp/1")}})
		}
		needed := make(chan struct{})
		dial := func(c Config, lasts time.Duration) map[peer.ID]int {
			h, filters := &lopsided{}, multiaddr.NewFilters()
			filters.AddFilter(net.IPNet{IP: net.IPv4(10, 0, 0, 0).To4(), Mask: net.CIDRMask(8, 32)}, multiaddr.ActionDeny)
			n := newPeerManager(c, slog.New(slog.DiscardHandler), "self")
			n.setMembers([]peer.AddrInfo{{ID: "member"}})
			end := n.dialOrigins(t.Context(), &openNode{core: &core.IpfsNode{Identity: "self", PeerHost: h, Filters: filters}},
				append([]peer.AddrInfo{{ID: "member"}}, origins...), needed)
			time.Sleep(lasts)
			end()
			if !filters.AddrBlocked(origins[0].Addrs[0]) {
				t.Error("an origin opened a network that is filtered")
			}
			return h.dialed
		}
		if dialed := dial(Config{Public: true}, originDialDelay/2); len(dialed) != 0 {
			t.Errorf("at once: %v", dialed)
		}
		if dialed := dial(Config{Public: true}, 2*originDialDelay); len(dialed) != len(origins) {
			t.Errorf("after the delay: %v", dialed)
		}
		close(needed)
		if dialed := dial(Config{Public: true}, originDialDelay/2); len(dialed) != len(origins) {
			t.Errorf("when the members lack the root: %v", dialed)
		}
		if dialed := dial(Config{Public: true}, 2*time.Hour); dialed["a"] > 130 {
			t.Errorf("in two hours: %v", dialed)
		}
		if dialed := dial(Config{Admit: []peer.ID{"friend"}}, 10*time.Second); len(dialed) != 1 || dialed["friend"] == 0 {
			t.Errorf("of a closed cluster: %v", dialed)
		}
	})
}

// A member that was unreachable for a long time is reconnected as soon as it returns.
func TestRedialIgnoresBackoff(t *testing.T) {
	lower, higher := start(t, testConfig(t)), start(t, testConfig(t))
	if higher.ID() < lower.ID() {
		lower, higher = higher, lower
	}
	for range 20 { // raise the swarm's backoff to five minutes
		lower.ops.open.core.PeerHost.Network().(*swarm.Swarm).Backoff().AddBackoff(higher.ID(), info(higher).Addrs[0])
	}
	joinCluster(higher, lower)
	waitConnected(t, testContext(t), lower, higher.ID())
}

// A new pin is fetched from its origin when the connected holders do not have it yet.
func TestFetchFromOrigin(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	node := func() *Node {
		c := testConfig(t)
		c.Private, c.SwarmKey = true, []byte(swarmKey) // the key admits the origin
		return start(t, c)
	}
	origin, holder, n := node(), node(), node()
	joinCluster(n, holder)
	waitConnected(t, ctx, n, holder.ID())
	block := rawBlock(t, []byte("of the origin"))
	if err := origin.PutBlocks(ctx, []blocks.Block{block}); err != nil {
		t.Fatal(err)
	}
	if err := n.Fetch(ctx, dataPin(block.Cid()), []peer.AddrInfo{info(holder), info(origin)}, nil, nil); err != nil {
		t.Error(err)
	}
}

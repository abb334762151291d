package node

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/boxo/autoconf"
	blocks "github.com/ipfs/go-block-format"
	kubo "github.com/ipfs/kubo/config"
	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/parse/netconf"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// filteringConfig returns the config of a public node that filters private ranges, of which loopback is one.
func filteringConfig(t *testing.T) Config {
	c := publicConfig(t)
	c.Cluster.Swarm.FilterPrivate = true
	return c
}

// Neither a router's record nor an origin makes the node dial a private address. Configured nodes are dialled.
func TestPrivateRangesAreFiltered(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	ctx := testContext(t)
	holder, block := start(t, publicConfig(t)), rawBlock(t, []byte("at a private address"))
	if err := holder.PutBlocks(ctx, []blocks.Block{block}); err != nil {
		t.Fatal(err)
	}
	seed, partner := start(t, publicConfig(t)), start(t, publicConfig(t))
	c := filteringConfig(t)
	c.StallTimeout, c.StallLimit = time.Second, 2
	c.DelegatedRouters = []string{serveRouter(t, holder.ID(), info(holder).Addrs[0].String(), "transport-bitswap")}
	c.Bootstrap, c.Peering = []string{addressOf(seed)}, []string{strings.Replace(addressOf(partner), "/ip4/127.0.0.1", "/dns4/localhost", 1)}
	n := start(t, c)
	waitConnected(t, ctx, n, seed.ID())
	waitConnected(t, ctx, n, partner.ID())
	if err := n.Fetch(ctx, dataPin(block.Cid()), []peer.AddrInfo{info(holder)}, nil, nil); !errors.Is(err, api.ErrUnavailable) || n.Reaches(holder.ID()) {
		t.Errorf("the private address was dialled: %v", err)
	}
	if got := n.ops.current().core.PeerHost.Addrs(); len(got) > 0 {
		t.Errorf("the node announces %v", got)
	}
}

func TestMemberIsDialledOnlyAtItsAddresses(t *testing.T) {
	p := newPeerManager(Config{Public: true, NoDefaultBootstrap: true}, nil, "self")
	p.setMembers([]peer.AddrInfo{{ID: "member", Addrs: parseAddrs([]string{"/ip4/10.0.0.1/tcp/4001", "/dns4/peer0/tcp/4101"})}})
	for text, want := range map[string]bool{"/ip4/10.0.0.1/udp/4001/quic-v1": true, "/ip4/10.0.0.2/tcp/4101": true, "/ip4/10.0.0.2/tcp/22": false} {
		if addr := multiaddr.StringCast(text); p.isKnownAt("member", addr) != want || p.isKnownAt("other", addr) {
			t.Errorf("%s: want %v for the member, and false for others", text, want)
		}
	}
}

// Members that hide their addresses reach each other, also by those that need the hash of a certificate.
func TestMembersConnectAtHiddenAddresses(t *testing.T) {
	slow.Test(t)
	for _, transport := range []string{"tcp/0", "udp/0/quic-v1/webtransport", "udp/0/webrtc-direct"} {
		t.Run(transport, func(t *testing.T) {
			t.Parallel()
			ctx := testContext(t)
			var nodes []*Node
			for range 2 {
				c := filteringConfig(t)
				c.SwarmListen = []string{"/ip4/127.0.0.1/" + transport}
				nodes = append(nodes, start(t, c))
			}
			block := rawBlock(t, []byte("for a member"))
			if err := nodes[0].PutBlocks(ctx, []blocks.Block{block}); err != nil {
				t.Fatal(err)
			}
			joinCluster(nodes...)
			waitConnected(t, ctx, nodes[1], nodes[0].ID())
			fetchBlock(t, nodes[1], block)
		})
	}
}

func TestAnnouncedAddresses(t *testing.T) {
	const (
		browser         = "/udp/1/webrtc-direct/certhash/uEiAsGPzpiPGQzSlVHRXrUCT5EkTV7YFrV4VZ3hpEKTd_zg"
		private, public = "/ip4/10.0.0.1" + browser, "/ip4/11.0.0.1/tcp/1"
		name, forwarded = "/dns4/peer0/tcp/9096", "/dns4/peer0.example.org"
	)
	for what, test := range map[string]struct {
		config Config
		want   []string
	}{
		"container": {Config{Public: true, Cluster: nodeseam.Cluster{Announce: []string{name}}}, []string{private, public}},
		"private container": {Config{Cluster: nodeseam.Cluster{Announce: []string{name}}},
			[]string{private, public, "/dns4/peer0" + browser, "/dns4/peer0/tcp/1"}},
		"filtered": {Config{Public: true, Cluster: nodeseam.Cluster{Swarm: nodeseam.Swarm{FilterPrivate: true}}}, []string{public}},
		"appended host": {Config{Public: true, Cluster: nodeseam.Cluster{Swarm: nodeseam.Swarm{FilterPrivate: true, AppendAnnounce: []string{forwarded}}}},
			[]string{public, forwarded + browser, forwarded + "/tcp/1"}},
	} {
		options := libp2p.Config{AddrsFactory: test.config.Cluster.Announce.Extend}
		if err := test.config.announceOption(&options); err != nil {
			t.Fatal(err)
		}
		got, want := multiaddr.Unique(options.AddrsFactory(parseAddrs([]string{private, public}))), multiaddr.Unique(parseAddrs(test.want))
		if !slices.EqualFunc(got, want, multiaddr.Multiaddr.Equal) {
			t.Errorf("%s: got %v, want %v", what, got, want)
		}
	}
}

func TestAppendedAddressKeepsTheOthers(t *testing.T) {
	t.Parallel()
	c := publicConfig(t)
	c.SwarmListen = []string{"/ip4/127.0.0.1/udp/0/webrtc-direct"}
	c.Cluster.Swarm.AppendAnnounce = []string{"/ip4/127.0.0.2/udp/1/webrtc-direct"}
	got := start(t, c).Addresses()
	if text := fmt.Sprint(got); len(got) != 2 || strings.Count(text, "/certhash/") != 2 || !strings.Contains(text, "/127.0.0.2/udp/1/") {
		t.Errorf("the addresses are %v", got)
	}
}

func TestPortMappingSwitch(t *testing.T) {
	for _, off := range []bool{false, true} {
		c := Config{Public: true, SwarmListen: netconf.KuboSwarm(), Cluster: nodeseam.Cluster{Swarm: nodeseam.Swarm{NoPortMapping: off}}}
		if got := overlaid(t, c).Swarm.DisableNatPortMap; got != off {
			t.Errorf("DisableNatPortMap is %v, want %v", got, off)
		}
	}
}

// The defaults are Kubo's, and a router with the path of the default one is asked only for providers.
func TestKuboDefaultsAskOnlyForProviders(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	k, err := kubo.InitWithIdentity(kubo.Identity{})
	if err != nil || !slices.Equal(slices.Sorted(slices.Values(k.Addresses.Swarm)), slices.Sorted(slices.Values(netconf.KuboSwarm()))) {
		t.Fatalf("%v is not Kubo's default (%v)", netconf.KuboSwarm(), err)
	}
	router, err := url.Parse(netconf.KuboRouter)
	if err != nil || "https://"+router.Host != autoconf.GetMainnetFallbackConfig().SystemRegistry[autoconf.SystemIPNI].URL {
		t.Fatalf("%s is not Kubo's default (%v)", netconf.KuboRouter, err)
	}
	var lookups atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if lookups.Add(1); r.Method != http.MethodGet || !strings.HasPrefix(r.URL.Path, "/routing/v1/providers/") {
			t.Errorf("the router got %s %s", r.Method, r.URL)
		}
		http.NotFound(w, r)
	}))
	t.Cleanup(server.Close)
	c := publicConfig(t)
	c.DelegatedRouters = []string{server.URL + router.Path}
	n := start(t, c)
	_, other, _ := strings.Cut(deadAddr, "/p2p/")
	absent := rawBlock(t, []byte("absent")).Cid().String()
	for _, command := range []string{"name/publish?allow-offline=true&resolve=false&arg=" + absent, "name/resolve?arg=" + other, "routing/findpeer?arg=" + other} {
		rpc(t, n, command+"&timeout=2s")
	}
	if rpc(t, n, "routing/findprovs?arg="+absent); lookups.Load() == 0 {
		t.Error("the router was not asked for providers")
	}
}

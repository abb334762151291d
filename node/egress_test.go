package node

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/kubo/config"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// TestConfigHasNoEgress checks every setting by which Kubo could contact outside services.
func TestConfigHasNoEgress(t *testing.T) {
	identity, err := config.CreateIdentity(&strings.Builder{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	k, err := Config{Dir: "d"}.withDefaults().newKuboConfig(identity)
	if err != nil {
		t.Fatal(err)
	}
	text, err := config.Marshal(k)
	if err != nil {
		t.Fatal(err)
	}
	for _, word := range []string{`"auto"`, "http://", "https://", "/dns", "dnsaddr", "0.0.0.0", "/ip4/", "/ip6/"} {
		if strings.Contains(string(text), word) {
			t.Errorf("config contains %s:\n%s", word, text)
		}
	}
	for name, on := range map[string]bool{
		"autoconf":       k.AutoConf.Enabled.WithDefault(true),
		"autotls":        k.AutoTLS.Enabled.WithDefault(true),
		"mdns":           k.Discovery.MDNS.Enabled,
		"port mapping":   !k.Swarm.DisableNatPortMap,
		"relay":          k.Swarm.Transports.Network.Relay.WithDefault(true),
		"relay client":   k.Swarm.RelayClient.Enabled.WithDefault(true),
		"relay service":  k.Swarm.RelayService.Enabled.WithDefault(true),
		"hole punching":  k.Swarm.EnableHolePunching.WithDefault(true),
		"autonat":        k.AutoNAT.ServiceMode != config.AutoNATServiceDisabled,
		"providing":      k.Provide.Enabled.WithDefault(true),
		"HTTP retrieval": k.HTTPRetrieval.Enabled.WithDefault(true),
		"version check":  k.Version.SwarmCheckEnabled.WithDefault(true),
		"DNSLink":        !k.Gateway.NoDNSLink,
		"bootstrap":      len(k.Bootstrap) > 0,
		"routers":        len(k.Routing.DelegatedRouters) > 0 || k.Routing.Type.WithDefault("auto") != "none",
		"publishers":     len(k.Ipns.DelegatedPublishers) > 0,
		"listening":      len(k.Addresses.Swarm)+len(k.Addresses.API)+len(k.Addresses.Gateway) > 0,
		"DoH":            len(k.DNS.Resolvers) != 1 || k.DNS.Resolvers["eth."] != "",
	} {
		if on {
			t.Errorf("%s is on", name)
		}
	}
}

// The node overrides a default Kubo config.
func TestExistingRepositoryIsOverruled(t *testing.T) {
	identity, err := config.CreateIdentity(&strings.Builder{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	k, err := config.InitWithIdentity(identity)
	if err != nil {
		t.Fatal(err)
	}
	k.API.HTTPHeaders = map[string][]string{"Access-Control-Allow-Origin": {"*"}}
	Config{Dir: "d"}.withDefaults().overlay(k)
	text, err := config.Marshal(k)
	if err != nil {
		t.Fatal(err)
	}
	for _, word := range []string{`"auto"`, "https://", "0.0.0.0", "Allow-Origin"} {
		if strings.Contains(string(text), word) {
			t.Errorf("config contains %s:\n%s", word, text)
		}
	}
}

// The config shows the current addresses, not those of the first start. The web UI builds its links
// from them and otherwise uses a public gateway.
func TestConfigShowsWhereItIsServed(t *testing.T) {
	c := testConfig(t)
	_, stop := startStoppable(t, c)
	stop()
	c.RPCAt, c.GatewayAt = []string{"/ip4/127.0.0.1/tcp/9095"}, []string{"/ip4/127.0.0.1/tcp/8080"}
	n := start(t, c)
	for target, want := range map[string]string{
		"config/show":                   `"Gateway":"/ip4/127.0.0.1/tcp/8080"`,
		"config?arg=Addresses":          `"API":"/ip4/127.0.0.1/tcp/9095"`,
		"config?arg=Addresses.Gateway":  `{"Key":"Addresses.Gateway","Value":"/ip4/127.0.0.1/tcp/8080"}`,
		"config?arg=Datastore.GCPeriod": `{"Key":"Datastore.GCPeriod","Value":"1h0m0s"}`,
		"config?arg=Addresses.Nothing":  `"Type":"error"`,
	} {
		w := httptest.NewRecorder()
		if n.RPC().ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/api/v0/"+target, nil)); !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s, want %s", target, w.Code, w.Body, want)
		}
	}
}

// Two members connect only to each other, although one used to know a third node.
func TestDialsOnlyPeers(t *testing.T) {
	ctx := testContext(t)
	ca := testConfig(t)
	a, stopA := startStoppable(t, ca)
	c := start(t, testConfig(t))
	b := start(t, testConfig(t))
	dials := func(n *Node) (out []string) {
		for _, conn := range n.ops.open.core.PeerHost.Network().Conns() {
			if !manet.IsIPLoopback(conn.RemoteMultiaddr()) {
				t.Errorf("a connection with %s, which is not the loopback", conn.RemoteMultiaddr())
			}
			if conn.Stat().Direction == network.DirOutbound {
				out = append(out, conn.RemotePeer().String())
			}
		}
		return out
	}
	joinCluster(a, c)
	waitConnected(t, ctx, a, c.ID())
	stopA()
	a = start(t, ca)
	for _, n := range []*Node{a, b, c} {
		for _, addr := range n.Addresses() {
			if host, _ := multiaddr.SplitFunc(addr, func(c multiaddr.Component) bool { return c.Protocol().Code == multiaddr.P_TCP }); !manet.IsIPLoopback(host) {
				t.Errorf("a node listens on %s", addr)
			}
		}
	}
	if got := dials(a); len(got) != 0 {
		t.Errorf("after a restart the node dialled %v", got)
	}
	a.Peer([]peer.AddrInfo{info(b)})
	b.Peer([]peer.AddrInfo{info(a)})
	lower, higher := a, b
	if b.ID() < a.ID() {
		lower, higher = b, a
	}
	waitConnected(t, ctx, lower, higher.ID())
	if got := dials(lower); len(got) != 1 || got[0] != higher.ID().String() {
		t.Errorf("the lower peer dialled %v", got)
	}
	if got := dials(higher); len(got) != 0 {
		t.Errorf("the higher peer dialled %v", got)
	}
	if entries, err := os.ReadDir(filepath.Join(os.Getenv("HOME"), ".ipfs")); err == nil {
		t.Errorf("a folder %v appeared in the home", entries)
	}
}

func waitConnected(t *testing.T, ctx context.Context, n *Node, id peer.ID) {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	received := make(chan struct{}, 8)
	notify := &network.NotifyBundle{ConnectedF: func(network.Network, network.Conn) { received <- struct{}{} }}
	n.ops.open.core.PeerHost.Network().Notify(notify)
	defer n.ops.open.core.PeerHost.Network().StopNotify(notify)
	for !connected(n.ops.open, id) {
		select {
		case <-received:
		case <-ctx.Done():
			t.Fatalf("%s did not connect to %s", n.ID(), id)
		}
	}
}

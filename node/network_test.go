package node

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/autoconf"
	blocks "github.com/ipfs/go-block-format"
	kubo "github.com/ipfs/kubo/config"
	kubonode "github.com/ipfs/kubo/core/node"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/announce"
	"github.com/holdfast-ipfs/holdfast/node/internal/inlinecid"
)

// publicConfig returns the config of a public node without bootstrap peers.
func publicConfig(t *testing.T) Config {
	c := testConfig(t)
	c.Public, c.NoDefaultBootstrap = true, true
	return c
}

func addressOf(n *Node) string { return n.Addresses()[0].String() }

// overlaid returns Kubo's default config as a node overrides it.
func overlaid(t *testing.T, c Config) *kubo.Config {
	t.Helper()
	k, err := kubo.InitWithIdentity(kubo.Identity{})
	if err != nil {
		t.Fatal(err)
	}
	c.withDefaults().overlay(k)
	return k
}

func TestBootstrapList(t *testing.T) {
	for name, test := range map[string]struct {
		config Config
		want   []string
	}{
		"default":      {Config{Public: true}, autoconf.FallbackBootstrapPeers},
		"none":         {Config{Public: true, NoDefaultBootstrap: true}, nil},
		"own":          {Config{Public: true, Bootstrap: []string{deadAddr}}, []string{deadAddr}},
		"own and auto": {Config{Public: true, NoDefaultBootstrap: true, Bootstrap: []string{deadAddr, "auto"}}, append([]string{deadAddr}, autoconf.FallbackBootstrapPeers...)},
		"private":      {Config{Bootstrap: []string{"auto"}}, nil},
	} {
		if got := overlaid(t, test.config).BootstrapWithAutoConf(); !slices.Equal(got, test.want) {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}

// Even a public node uses only the services that its settings name.
func TestPublicNodeUsesNoDefaultService(t *testing.T) {
	k := overlaid(t, Config{Public: true})
	if k.AutoConf.Enabled.WithDefault(true) || k.AutoTLS.Enabled.WithDefault(true) || k.HTTPRetrieval.Enabled.WithDefault(true) || len(k.Plugins.Plugins) > 0 {
		t.Errorf("AutoConf, AutoTLS, HTTP retrieval or a plugin is on: %+v", k)
	}
	if got := slices.Concat(k.DelegatedRoutersWithAutoConf(), k.DelegatedPublishersWithAutoConf()); len(got) > 0 {
		t.Errorf("routers: %q", got)
	}
	if got := k.DNSResolversWithAutoConf(); len(got) != 1 || got["eth."] != "" {
		t.Errorf("resolvers: %q", got)
	}
}

func TestPrivateNodeIgnoresServices(t *testing.T) {
	k := overlaid(t, Config{DelegatedRouters: []string{"http://127.0.0.1:1"}, HTTPRetrieval: true, DNSResolvers: map[string]string{".": "http://127.0.0.1:1"}})
	if len(k.Routing.DelegatedRouters) > 0 || k.HTTPRetrieval.Enabled.WithDefault(true) || k.DNS.Resolvers["."] != "" {
		t.Errorf("%+v %+v %+v", k.Routing, k.HTTPRetrieval, k.DNS)
	}
}

// The node dials its bootstrap and peering nodes, and shows them although the config file
// is from a start without them.
func TestBootstrapAndPeering(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	seed, partner := start(t, publicConfig(t)), start(t, publicConfig(t))
	c := publicConfig(t)
	if err := Init(c); err != nil {
		t.Fatal(err)
	}
	c.Bootstrap, c.Peering = []string{addressOf(seed)}, []string{addressOf(partner)}
	n := start(t, c)
	waitConnected(t, ctx, n, seed.ID())
	waitConnected(t, ctx, n, partner.ID())
	for command, want := range map[string]string{"bootstrap/list": addressOf(seed), "config?arg=Bootstrap": addressOf(seed),
		"config/show": partner.ID().String(), "swarm/peering/ls": partner.ID().String()} {
		if code, body := rpc(t, n, command); code != http.StatusOK || !strings.Contains(body, want) {
			t.Errorf("%s: %d %s, want %s", command, code, body, want)
		}
	}
}

// serveRouter is a delegated router that returns one provider for every CID.
func serveRouter(t *testing.T, id peer.ID, address, protocol string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/routing/v1/providers/") {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/x-ndjson")
		fmt.Fprintf(w, `{"Schema":"peer","ID":%q,"Addrs":[%q],"Protocols":[%q]}`+"\n", id, address, protocol)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func fetchBlock(t *testing.T, n *Node, want blocks.Block) {
	t.Helper()
	ctx := testContext(t)
	if err := n.Fetch(ctx, dataPin(want.Cid()), nil, nil, nil); err != nil {
		t.Fatal(err)
	}
	if got, err := n.LocalBlock(ctx, want.Cid()); err != nil || !bytes.Equal(got, want.RawData()) {
		t.Errorf("%q, %v", got, err)
	}
}

func TestDelegatedRouter(t *testing.T) {
	t.Parallel()
	holder, block := start(t, publicConfig(t)), rawBlock(t, []byte("found through a router"))
	if err := holder.PutBlocks(testContext(t), []blocks.Block{block}); err != nil {
		t.Fatal(err)
	}
	c := publicConfig(t)
	c.DelegatedRouters = []string{serveRouter(t, holder.ID(), info(holder).Addrs[0].String(), "transport-bitswap") + "/"}
	fetchBlock(t, start(t, c), block)
}

func TestHTTPRetrieval(t *testing.T) {
	t.Parallel()
	block := rawBlock(t, []byte("fetched over HTTP"))
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/vnd.ipld.raw")
		if r.URL.Path == "/ipfs/"+block.Cid().String() {
			_, _ = w.Write(block.RawData())
		}
	}))
	t.Cleanup(provider.Close)
	id, err := peer.AddrInfoFromString(deadAddr)
	if err != nil {
		t.Fatal(err)
	}
	c := publicConfig(t)
	c.HTTPRetrieval, c.Cluster.HTTPNetworks = true, []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	c.DelegatedRouters = []string{serveRouter(t, id.ID, fmt.Sprintf("/ip4/127.0.0.1/tcp/%d/http", provider.Listener.Addr().(*net.TCPAddr).Port), "transport-ipfs-gateway-http")}
	fetchBlock(t, start(t, c), block)
}

func TestDNSResolver(t *testing.T) {
	target := "/ipfs/" + rawBlock(t, []byte("a site")).Cid().String()
	var requested atomic.Bool
	resolver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		message, err := io.ReadAll(r.Body)
		if err != nil || len(message) < 12 {
			http.Error(w, "no DNS query", http.StatusBadRequest)
			return
		}
		requested.Store(bytes.Contains(message, []byte("\x08_dnslink\x04site\x04test\x00")))
		message[2], message[7] = message[2]|0x80, 1 // a response with one answer
		text := "dnslink=" + target
		message = append(message, 0xc0, 12, 0, 16, 0, 1, 0, 0, 0, 60, 0, byte(len(text)+1), byte(len(text))) // TXT for the name in the question
		w.Header().Set("Content-Type", "application/dns-message")
		_, _ = w.Write(append(message, text...))
	}))
	t.Cleanup(resolver.Close)
	c := publicConfig(t)
	c.DNSResolvers = map[string]string{"test": resolver.URL}
	if code, body := rpc(t, start(t, c), "name/resolve?arg=site.test"); code != http.StatusOK || !strings.Contains(body, target) || !requested.Load() {
		t.Errorf("%d %s", code, body)
	}
}

func TestNoPublicPeersAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var link offlineDetector
		members := map[peer.ID]peer.AddrInfo{"member": {}}
		for _, step := range []struct {
			after     time.Duration
			connected []peer.ID
			alert     bool
		}{
			{0, nil, false},
			{offlineAfter, []peer.ID{"member"}, true},
			{0, []peer.ID{"member", "outside"}, false},
			{offlineAfter, nil, false},
			{offlineAfter, nil, true},
		} {
			time.Sleep(step.after)
			if got := link.conditions(step.connected, members); (len(got) == 1 && got[0].Name == api.AlertNoPublicPeers) != step.alert {
				t.Errorf("%+v: %+v", step, got)
			}
		}
	})
}

// recordingProvider records the keys passed to Kubo's provider.
type recordingProvider struct {
	kubonode.DHTProvider
	keys []multihash.Multihash
}

func (p *recordingProvider) StartProviding(_ bool, keys ...multihash.Multihash) error {
	p.keys = append(p.keys, keys...)
	return nil
}

// The CID of the pin of MFS contains the link to all of a node's files.
func TestMFSPinIsNotAnnounced(t *testing.T) {
	file := rawBlock(t, []byte("a file")).Cid()
	files, err := inlinecid.Directory("node", file, 6)
	if err != nil {
		t.Fatal(err)
	}
	provider := &recordingProvider{}
	o := &openNode{provider: announce.Filter{DHTProvider: provider}}
	if err := o.announce([]api.Pin{dataPin(files), dataPin(file)}, ProvideRoots); err != nil || len(provider.keys) != 1 || !bytes.Equal(provider.keys[0], file.Hash()) {
		t.Errorf("announced %v, %v", provider.keys, err)
	}
}

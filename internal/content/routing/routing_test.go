package routing

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func hash(text string) multihash.Multihash {
	return must(multihash.Sum([]byte(text), multihash.SHA2_256, -1))
}

var (
	root   = cid.NewCidV0(hash("root"))
	rootV1 = cid.NewCidV1(cid.DagProtobuf, root.Hash())
	inner  = cid.NewCidV1(cid.Raw, hash("inner"))
)

func nodeID(name string) peer.ID { return peer.ID(hash(name)) }

func addressesOf(name string) []multiaddr.Multiaddr {
	return must(peer.AddrInfoToP2pAddrs(&peer.AddrInfo{ID: nodeID(name),
		Addrs: []multiaddr.Multiaddr{multiaddr.StringCast("/ip4/127.0.0.1/tcp/4001"), multiaddr.StringCast("/dns/" + name + "/tcp/4001")}}))
}

// fakeCluster is seen from the peer "a". The peers "b" and "c" hold root.
type fakeCluster struct {
	deps   Deps
	pins   map[cid.Cid][]peer.ID
	pinErr error
	views  []api.PeerView
}

func newCluster(peers int) *fakeCluster {
	c := &fakeCluster{pins: map[cid.Cid][]peer.ID{root: {"b", "c"}}}
	for i := range peers {
		name := string(rune('a' + i))
		c.views = append(c.views, api.PeerView{State: api.PeerUp,
			Report: api.PeerReport{Peer: peer.ID(name), IPFS: nodeID(name), IPFSAddresses: addressesOf(name), Stalls: &api.Stalls{}}})
	}
	c.deps = Deps{Pinset: c, Reports: c, Node: c, Denied: (*denylist.Lists)(nil),
		Gateways: []multiaddr.Multiaddr{multiaddr.StringCast("/dns/gateway/tcp/443/tls/http")}}
	return c
}

func (c *fakeCluster) ID() peer.ID                       { return nodeID("a") }
func (c *fakeCluster) Addresses() []multiaddr.Multiaddr  { return addressesOf("a") }
func (c *fakeCluster) WithView(use func([]api.PeerView)) { use(c.views) }

func (c *fakeCluster) Get(key cid.Cid) (api.Pin, bool, error) {
	holders, found := c.pins[key]
	return api.Pin{Allocations: holders}, found, c.pinErr
}

func (c *fakeCluster) Lookup(id peer.ID) (api.PeerView, bool) {
	for _, view := range c.views {
		if view.Report.Peer == id {
			return view, true
		}
	}
	return api.PeerView{}, false
}

func (c *fakeCluster) deny(t *testing.T, rule string) {
	file := filepath.Join(t.TempDir(), "test.deny")
	if err := os.WriteFile(file, []byte(rule+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c.deps.Denied = must(denylist.Open([]string{file}, slog.New(slog.DiscardHandler)))
}

func send(h http.Handler, method, lookup string, body io.Reader) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(method, "/routing/v1/"+lookup, body))
	return w
}

// hosts returns the sorted hosts of all addresses that a lookup finds.
func hosts(t *testing.T, h http.Handler, lookup string) (found []string) {
	t.Helper()
	w := send(h, "GET", lookup, nil)
	var response struct{ Providers, Peers []struct{ Addrs []string } }
	if err := json.Unmarshal(w.Body.Bytes(), &response); err != nil || w.Code != http.StatusOK || strings.Contains(w.Body.String(), "/p2p/") {
		t.Fatalf("%s: %d %s", lookup, w.Code, w.Body)
	}
	for _, record := range append(response.Providers, response.Peers...) {
		for _, addr := range record.Addrs {
			found = append(found, strings.Split(addr, "/")[2])
		}
	}
	slices.Sort(found)
	return found
}

func TestLookups(t *testing.T) {
	ofRoot, ofInner, ofB := "providers/"+root.String(), "providers/"+inner.String(), "peers/"+nodeID("b").String()
	private := func(c *fakeCluster) {
		c.deps.Restrictions.Private, c.deps.Pinset, c.deps.Reports, c.deps.Node = true, nil, nil, nil
	}
	privateB := func(c *fakeCluster) { c.views[1].Report.Restrictions.Private = true }
	for name, test := range map[string]struct {
		lookup, want string
		change       func(*fakeCluster)
	}{
		"root":                        {ofRoot, "b c gateway", nil},
		"asked as CIDv1":              {"providers/" + rootV1.String(), "b c gateway", nil},
		"pinned in both versions":     {ofRoot, "b c d gateway", func(c *fakeCluster) { c.pins[rootV1] = []peer.ID{"c", "d"} }},
		"pinned everywhere":           {ofRoot, "a b c d gateway", func(c *fakeCluster) { c.pins[root] = nil }},
		"inner block":                 {ofInner, "a b c d gateway", nil},
		"block of a sharded pin":      {ofInner, "b c gateway", func(c *fakeCluster) { c.deps.Above = func(cid.Cid) []cid.Cid { return []cid.Cid{root} } }},
		"only HTTP":                   {ofRoot + "?filter-protocols=" + protocolHTTP, "gateway", nil},
		"only bitswap":                {ofRoot + "?filter-protocols=" + protocolBitswap, "b c", nil},
		"holder down":                 {ofRoot, "c gateway", func(c *fakeCluster) { c.views[1].State = api.PeerDown }},
		"holder suspect":              {ofRoot, "c gateway", func(c *fakeCluster) { c.views[1].State = api.PeerSuspect }},
		"holder stopping":             {ofRoot, "c gateway", func(c *fakeCluster) { c.views[1].Report.Stopping = true }},
		"holder's node away":          {ofRoot, "c gateway", func(c *fakeCluster) { c.views[1].Report.NodeAway = true }},
		"holder of unknown privacy":   {ofRoot, "c gateway", func(c *fakeCluster) { c.views[1].Report.Stalls = nil }},
		"holder on loopback":          {ofRoot, "127.0.0.1 c gateway", func(c *fakeCluster) { c.views[1].Report.IPFSAddresses = addressesOf("b")[:1] }},
		"leader lost":                 {ofRoot, "b c gateway", func(c *fakeCluster) { c.views[1].State = api.PeerUnknown }},
		"started without a leader":    {ofRoot, "a gateway", func(c *fakeCluster) { c.views = nil }},
		"denied":                      {ofRoot, "", func(c *fakeCluster) { c.deny(t, "/ipfs/"+rootV1.String()) }},
		"node":                        {ofB, "b", nil},
		"gateway":                     {"peers/" + gatewayID(newCluster(0).deps.Gateways[0]).String(), "gateway", nil},
		"outside node":                {"peers/" + nodeID("z").String(), "", nil},
		"private member as holder":    {ofRoot, "c gateway", privateB},
		"private member as candidate": {ofInner, "a c d gateway", privateB},
		"private member as node":      {ofB, "", privateB},
		"private cluster, root":       {ofRoot, "gateway", private},
		"private cluster, other CID":  {ofInner, "gateway", private},
		"private cluster, node":       {"peers/" + nodeID("a").String(), "", private},
	} {
		c := newCluster(4)
		if test.change != nil {
			test.change(c)
		}
		if got := strings.Join(hosts(t, New(c.deps), test.lookup), " "); got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}

// An unknown CID leaves some of Kubo's ten providers to other routers, and retries reach every node.
func TestUnknownCIDInALargeCluster(t *testing.T) {
	c, seen := newCluster(20), map[string]bool{}
	for i := range 9 {
		c.deps.Gateways = append(c.deps.Gateways, multiaddr.StringCast(fmt.Sprintf("/dns/gateway%d/tcp/443/tls/http", i)))
	}
	h := New(c.deps)
	for range 200 { // a miss has a probability below 1e-23
		found := hosts(t, h, "providers/"+inner.String())
		if len(found) >= 10 {
			t.Fatal(found)
		}
		for _, host := range found {
			seen[host] = true
		}
	}
	if len(seen) != 30 {
		t.Errorf("named only %v", seen)
	}
}

func TestNames(t *testing.T) {
	key, _, _ := crypto.GenerateEd25519Key(bytes.NewReader(hash("key")))
	otherKey, _, _ := crypto.GenerateEd25519Key(bytes.NewReader(hash("other key")))
	name := ipns.NameFromPeer(must(peer.IDFromPrivateKey(key))).String()
	sign := func(key crypto.PrivKey, sequence uint64, lifetime time.Duration) []byte {
		return must(ipns.MarshalRecord(must(ipns.NewRecord(key, path.FromCid(root), sequence, time.Now().Add(lifetime), time.Minute))))
	}
	older, newer := sign(key, 1, 2*time.Hour), sign(key, 2, time.Hour)
	for label, test := range map[string]struct {
		stored [][]byte
		rule   string
		want   []byte
	}{
		"newer first":   {[][]byte{newer, older}, "", newer},
		"newer last":    {[][]byte{nil, older, newer}, "", newer},
		"absent":        {[][]byte{nil}, "", nil},
		"expired":       {[][]byte{sign(key, 3, -time.Hour)}, "", nil},
		"wrong key":     {[][]byte{sign(otherKey, 3, time.Hour), older}, "", older},
		"denied name":   {[][]byte{newer}, "/ipns/" + name, nil},
		"denied target": {[][]byte{newer}, "/ipfs/" + root.String(), nil},
	} {
		c := newCluster(1)
		c.deny(t, test.rule)
		for _, record := range test.stored {
			c.deps.Records = append(c.deps.Records, func(context.Context, string) ([]byte, error) {
				if record == nil {
					return nil, api.Errorf(api.CodeNotFound, "no record")
				}
				return record, nil
			})
		}
		w := send(New(c.deps), "GET", "ipns/"+name, nil)
		var got []byte
		if w.Header().Get("Content-Type") == "application/vnd.ipfs.ipns-record" {
			got = w.Body.Bytes()
		}
		if w.Code != http.StatusOK || !bytes.Equal(got, test.want) || w.Header().Get("Cache-Control") != "no-store" {
			t.Errorf("%s: %d %v %q", label, w.Code, w.Header(), w.Body)
		}
	}
}

func TestStatusAndCaching(t *testing.T) {
	c, ofRoot := newCluster(3), "providers/"+root.String()
	check := func(method, lookup string, status int, cacheControl string) {
		t.Helper()
		body := strings.NewReader("{}")
		w := send(New(c.deps), method, lookup, body)
		if w.Code != status || w.Header().Get("Cache-Control") != cacheControl || body.Len() != 2 {
			t.Errorf("%s %.80s: %d %v %s; %d bytes unread", method, lookup, w.Code, w.Header(), w.Body, body.Len())
		}
	}
	check("GET", ofRoot, 200, "public, max-age=5")
	check("HEAD", ofRoot, 200, "public, max-age=5")
	check("OPTIONS", ofRoot, 204, "public, max-age=5")
	check("PUT", "providers/", 501, "no-store")
	check("PUT", "ipns/"+peer.ToCid(nodeID("a")).String(), 501, "no-store")
	check("GET", "dht/closest/peers/"+root.String(), 501, "no-store")
	check("GET", "providers/nonsense", 400, "no-store")
	check("GET", "providers/"+strings.Repeat("z", maxURL), 414, "no-store")
	c.deps.Restrictions.GatewayAuth = true
	check("GET", ofRoot, 200, "private, max-age=5")
	c.pinErr = errors.New("the pinset is closed")
	check("GET", ofRoot, 500, "no-store")
}

// No request reaches a method that the router lacks, and errors are plain text.
func FuzzRequests(f *testing.F) {
	for _, lookup := range []string{"providers/", "providers/bafkqaaa", "peers/<html>", "ipns/bafkqaaa", "peers/../dht/closest/peers/bafkqaaa"} {
		f.Add("GET", lookup, "filter-addrs=!tcp,")
		f.Add("PUT", lookup, "")
	}
	h := New(newCluster(3).deps)
	f.Fuzz(func(t *testing.T, method, lookup, query string) {
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil)
		r.Method, r.URL.Path, r.URL.RawQuery = method, "/routing/v1/"+lookup, query
		h.ServeHTTP(w, r)
		if w.Code == http.StatusInternalServerError || w.Code >= 400 && !strings.HasPrefix(w.Header().Get("Content-Type"), "text/plain") {
			t.Errorf("%d %v %s", w.Code, w.Header(), w.Body)
		}
	})
}

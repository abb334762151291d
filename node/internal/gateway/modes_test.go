package gateway

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/routing/offline"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	ipld "github.com/ipfs/go-ipld-format"
)

// oneDNSLink returns a name system in which only site.example exists.
func oneDNSLink(t *testing.T, root string) namesys.NameSystem {
	names, err := namesys.NewNameSystem(offline.NewOfflineRouter(datastore.NewMapDatastore(), nil), namesys.WithDNSResolver(siteDNS(root)))
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// siteDNS resolves the DNSLink of site.example to a CID.
type siteDNS string

func (siteDNS) LookupIPAddr(context.Context, string) ([]net.IPAddr, error) { return nil, nil }

func (root siteDNS) LookupTXT(_ context.Context, name string) ([]string, error) {
	if !strings.HasPrefix(name, "_dnslink.site.example") {
		return nil, &net.DNSError{IsNotFound: true}
	}
	return []string{"dnslink=/ipfs/" + string(root)}, nil
}

// siteWithRoutingPath stores a site that has the file /routing/v1/page.
func siteWithRoutingPath(t *testing.T) (store blockservice.BlockService, root string) {
	store = blockservice.New(blockstore.NewBlockstore(datastore.NewMapDatastore()), nil)
	nodes := []ipld.Node{merkledag.NewRawNode([]byte("a page"))}
	for i, name := range []string{"page", "v1", "routing"} {
		dir := unixfs.EmptyDirNode()
		if err := dir.AddNodeLink(name, nodes[i]); err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, dir)
	}
	if err := merkledag.NewDAGService(store).AddMany(t.Context(), nodes); err != nil {
		t.Fatal(err)
	}
	return store, cid.NewCidV1(cid.DagProtobuf, nodes[3].Cid().Hash()).String()
}

func TestRoutingAndTrustlessModes(t *testing.T) {
	const page, routed = "/routing/v1/page", http.StatusTeapot
	store, root := siteWithRoutingPath(t)
	router := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(routed) })
	for mode, c := range []Config{{}, {Routing: router}, {Routing: router, Trustless: true}} {
		c.Blocks, c.Names, c.Domains = store, oneDNSLink(t, root), []string{"dweb.example"}
		h, err := New(c)
		if err != nil {
			t.Fatal(err)
		}
		for target, want := range map[string][3]int{
			"127.0.0.1" + page:                              {404, routed, routed},
			"localhost:8080" + page:                         {404, routed, routed},
			"gateway.example" + page:                        {404, routed, routed},
			"dweb.example" + page:                           {404, routed, routed},
			"site.example" + page:                           {200, 200, routed},
			root + ".ipfs.dweb.example" + page:              {200, 200, routed},
			"site.example/":                                 {200, 200, 404},
			"127.0.0.1/ipns/site.example" + page:            {200, 200, 406},
			"127.0.0.1/ipfs/" + root + page:                 {200, 200, 406},
			"127.0.0.1/ipfs/" + root + "?format=tar":        {200, 200, 406},
			"127.0.0.1/ipfs/" + root + page + "?format=car": {200, 200, 200},
			"localhost/ipfs/" + root + "/":                  {301, 301, 406},
			"localhost/ipfs/" + root + "?format=raw":        {301, 301, 200},
		} {
			w := httptest.NewRecorder()
			Serve(h, nil, w, httptest.NewRequest("GET", "http://"+target, nil))
			if w.Code != want[mode] || w.Header().Get("Access-Control-Allow-Origin") != "*" {
				t.Errorf("mode %d, %s: %d %v %.200s, want %d", mode, target, w.Code, w.Header(), w.Body, want[mode])
			}
		}
	}
}

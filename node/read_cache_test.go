package node

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs/hamt"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
)

// reply is what a client sees of a response.
type reply struct {
	status int // 0 if the response was aborted
	header http.Header
	body   string
}

// requester serves h, and returns a function that makes a request with headers such as "Name: value".
func requester(t *testing.T, h http.Handler) func(method, path string, headers ...string) reply {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return func(method, path string, headers ...string) reply {
		r, err := http.NewRequestWithContext(t.Context(), method, server.URL+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, header := range headers {
			name, value, _ := strings.Cut(header, ": ")
			r.Header.Set(name, value)
		}
		r.Host = "127.0.0.1"
		response, err := server.Client().Transport.RoundTrip(r)
		if err != nil {
			return reply{}
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err != nil {
			return reply{}
		}
		response.Header.Del("Date")
		return reply{response.StatusCode, response.Header, string(body)}
	}
}

// shardedDir adds a directory with the files 0 to 39, and returns it and the shards directly below it.
func shardedDir(t *testing.T, n *Node) (root cid.Cid, shards []cid.Cid) {
	dir, err := hamt.NewShard(n.ops.current().core.DAG, 8)
	for i := 0; i < 40 && err == nil; i++ {
		err = dir.Set(t.Context(), fmt.Sprint(i), merkledag.NewRawNode(fmt.Appendf(nil, "<html>%d</html>", i)))
	}
	if err != nil {
		t.Fatal(err)
	}
	node, err := dir.Node()
	if err != nil {
		t.Fatal(err)
	}
	for _, link := range node.Links() {
		if link.Cid.Type() == cid.DagProtobuf {
			shards = append(shards, link.Cid)
		}
	}
	return node.Cid(), shards
}

// A warm cache changes no response, also when a block on the path or in the file is denied later.
func TestReadCacheChangesNoResponse(t *testing.T) {
	holder, large := start(t, testConfig(t)), random(t, 300_000)
	root := "/ipfs/" + site(t, holder, large)
	sharded, shards := shardedDir(t, holder)
	file, page := root+"/sub/large.bin", "/ipfs/"+sharded.String()+"/7"
	denials := map[string][]cid.Cid{file: {rawBlock(t, large[65536:][:65536]).Cid()}, page: shards,
		file + "?format=raw": {cid.MustParse(dirCid(t, holder, "/site/sub"))}}
	for _, fetch := range []bool{false, true} {
		config, cache := testConfig(t), peerread.NewCache(16<<20)
		config.GatewayFetch, config.Elsewhere = fetch, readingFrom(holder)
		n, rules := startWithRules(t, config)
		plain, cached := requester(t, n.Gateway(config.Elsewhere)), requester(t, cache.Handler(n.Gateway(config.Elsewhere)))
		for _, path := range []string{file, file + "?format=car", file + "?format=raw", file + "/below", root + "/", root + "/sub", root + "/sub/",
			root + "/none", page + "?filename=a.css", page, page + "?filename=a.css", page + "?format=raw"} {
			for _, header := range []string{"Range: bytes=0-2", "Accept: */*", "Range: bytes=0-2", "Range: bytes=3-", "If-None-Match: *", "Cache-Control: only-if-cached"} {
				for _, method := range []string{"GET", "HEAD", "GET"} {
					if got, want := cached(method, path, header), plain(method, path, header); want.status == 0 || !reflect.DeepEqual(got, want) {
						t.Errorf("%s %s, %s: %d %v, want %d %v", method, path, header, got.status, got.header, want.status, want.header)
					}
				}
			}
		}
		for path, denied := range denials {
			if rules.set(); cached("GET", path).status != http.StatusOK {
				t.Errorf("%s is not served", path)
			}
			rules.set(denied...)
			if got := cached("GET", path).status; got != http.StatusGone && got != 0 {
				t.Errorf("%s after a takedown: %d", path, got)
			}
		}
		if s := cache.Stats(); s.BlockHits < 10*s.BlockMisses || s.PathHits == 0 {
			t.Errorf("%+v", s)
		}
	}
}

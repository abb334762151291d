package node

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"iter"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipld/go-car/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// readingFrom returns a Reading of another node's blocks.
func readingFrom(n *Node) func() contract.Reading {
	return func() contract.Reading {
		return func(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
			return func(yield func(blocks.Block, error) bool) {
				for _, c := range wanted {
					data, err := n.LocalBlock(ctx, c)
					if err != nil {
						yield(nil, err)
						return
					}
					b, err := blocks.NewBlockWithCid(data, c)
					if !yield(b, err) || err != nil {
						return
					}
				}
			}
		}
	}
}

// site adds a directory with index.html, a large file and a subdirectory.
func site(t testing.TB, n *Node, large []byte) (root string) {
	t.Helper()
	call := func(command string) string {
		t.Helper()
		code, body := rpc(t, n, command)
		if code != http.StatusOK {
			t.Fatalf("%s: %d %s", command, code, body)
		}
		return body
	}
	page, file := add(t, n, []byte("<h1>hello</h1>"), "raw-leaves=true").String(), add(t, n, large, "raw-leaves=true&chunker=size-65536").String()
	call("files/mkdir?parents=true&cid-version=1&arg=/site/sub")
	call("files/cp?arg=/ipfs/" + page + "&arg=/site/index.html")
	call("files/cp?arg=/ipfs/" + file + "&arg=/site/sub/large.bin")
	return dirCid(t, n, "/site")
}

// dirCid returns the CID of an MFS directory.
func dirCid(t testing.TB, n *Node, path string) string {
	t.Helper()
	code, body := rpc(t, n, "files/stat?arg="+path)
	var stat struct{ Hash string }
	if err := json.Unmarshal([]byte(body), &stat); code != http.StatusOK || err != nil {
		t.Fatalf("%s: %d %s %v", path, code, body, err)
	}
	c, err := cid.Decode(stat.Hash)
	if err != nil {
		t.Fatal(err)
	}
	return cid.NewCidV1(c.Type(), c.Hash()).String()
}

// TestGatewayForms requests remote content in every form of the gateway specifications.
func TestGatewayForms(t *testing.T) {
	holder, config := start(t, testConfig(t)), testConfig(t)
	config.GatewayFetch, config.GatewayDomains = false, []string{"dweb.example"}
	n := start(t, config)
	large := random(t, 300_000)
	root := site(t, holder, large)
	server := httptest.NewServer(n.Gateway(readingFrom(holder)))
	defer server.Close()
	ask := func(method, host, path string, headers ...string) (*http.Response, []byte) {
		t.Helper()
		r, err := http.NewRequest(method, server.URL+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Host = host
		for i := 0; i < len(headers); i += 2 {
			r.Header.Set(headers[i], headers[i+1])
		}
		response, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err != nil {
			t.Fatalf("%s %s: %v", host, path, err)
		}
		return response, body
	}
	const ip = "127.0.0.1:8080"
	file := "/ipfs/" + root + "/sub/large.bin"
	for _, test := range []struct {
		name, method, host, path string
		headers                  []string
		status                   int
		header, value            string // response header
		body                     []byte // nil: any
	}{
		{"path", "GET", ip, file, nil, 200, "Cache-Control", "public, max-age=29030400, immutable", large},
		{"only the headers", "HEAD", ip, file, nil, 200, "Content-Length", "300000", []byte{}},
		{"known already", "GET", ip, "/ipfs/" + root + "/index.html", []string{"If-None-Match", `"` + indexOf(t, holder, root) + `"`}, 304, "", "", []byte{}},
		{"range", "GET", ip, file, []string{"Range", "bytes=100000-100009"}, 206, "Content-Range", "bytes 100000-100009/300000", large[100000:100010]},
		{"end", "GET", ip, file, []string{"Range", "bytes=-10"}, 206, "Content-Range", "bytes 299990-299999/300000", large[299990:]},
		{"index", "GET", ip, "/ipfs/" + root + "/", nil, 200, "X-Ipfs-Path", "/ipfs/" + root + "/", []byte("<h1>hello</h1>")},
		{"listing", "GET", ip, "/ipfs/" + root + "/sub/", nil, 200, "Content-Type", "text/html", nil},
		{"another page", "GET", ip, file, []string{"Origin", "https://elsewhere.example"}, 200, "Access-Control-Allow-Origin", "*", large},
		{"asked before", "OPTIONS", ip, file, []string{"Origin", "https://elsewhere.example", "Access-Control-Request-Method", "GET"}, 200, "Access-Control-Allow-Origin", "*", nil},
		{"missing", "GET", ip, "/ipfs/" + root + "/nothing", nil, 404, "", "", nil},
		{"nobody has it", "GET", ip, "/ipfs/bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy", nil, 404, "", "", nil},
		{"localhost", "GET", "localhost:8080", file, nil, 301, "Location", "http://" + root + ".ipfs.localhost:8080/sub/large.bin", nil},
		{"subdomain", "GET", root + ".ipfs.localhost:8080", "/sub/large.bin", nil, 200, "Etag", "", large},
		{"subdomain's root", "GET", root + ".ipfs.localhost:8080", "/", nil, 200, "", "", []byte("<h1>hello</h1>")},
		{"a domain of the settings", "GET", root + ".ipfs.dweb.example", "/", nil, 200, "", "", []byte("<h1>hello</h1>")},
		{"a domain's paths", "GET", "dweb.example", "/ipfs/" + root + "/", []string{"X-Forwarded-Proto", "https"}, 301, "Location", "https://" + root + ".ipfs.dweb.example/", nil},
		{"no writing", "POST", ip, "/ipfs/" + root, nil, 405, "", "", nil},
	} {
		response, body := ask(test.method, test.host, test.path, test.headers...)
		if response.StatusCode != test.status || !strings.HasPrefix(response.Header.Get(test.header), test.value) || test.body != nil && !bytes.Equal(body, test.body) {
			t.Errorf("%s: %s %v\n%.200s", test.name, response.Status, response.Header, body)
		}
	}

	// Trustless responses must verify against their CIDs.
	raw, data := ask("GET", ip, "/ipfs/"+root+"?format=raw")
	c, err := cid.Decode(root)
	if err != nil {
		t.Fatal(err)
	}
	if sum, err := c.Prefix().Sum(data); err != nil || !sum.Equals(c) || raw.Header.Get("Content-Type") != "application/vnd.ipld.raw" {
		t.Errorf("raw: %s %v %v", raw.Status, raw.Header, err)
	}
	for query, want := range map[string]int{"": 9, "&dag-scope=entity": 1, "&dag-scope=block": 1} {
		_, data := ask("GET", ip, "/ipfs/"+root+"?format=car"+query)
		reader, err := car.NewBlockReader(bytes.NewReader(data))
		if err != nil {
			t.Fatal(err)
		}
		got := 0
		for {
			b, err := reader.Next() // verifies the block
			if err == io.EOF {
				break
			}
			if err != nil {
				t.Fatalf("CAR%s: %v", query, err)
			}
			if got == 0 && b.Cid().String() != root {
				t.Errorf("CAR%s begins with %s", query, b.Cid())
			}
			got++
		}
		if got != want {
			t.Errorf("CAR%s: %d blocks, want %d", query, got, want)
		}
	}
	// Gateway requests store nothing.
	if _, err := n.LocalBlock(t.Context(), c); err == nil {
		t.Error("what was asked for stays")
	}
}

// indexOf returns the CID of a directory's index.html.
func indexOf(t *testing.T, n *Node, root string) string {
	t.Helper()
	c, err := n.Resolve(t.Context(), api.Path("/ipfs/"+root+"/index.html"))
	if err != nil {
		t.Fatal(err)
	}
	return c.String()
}

// An incomplete response is aborted.
func TestGatewayEndsWhatItCannotComplete(t *testing.T) {
	holder, config := start(t, testConfig(t)), testConfig(t)
	config.GatewayFetch = false
	n := start(t, config)
	root := site(t, holder, random(t, 1<<20))
	all := readingFrom(holder)
	var leaves atomic.Int32
	server := httptest.NewServer(n.Gateway(func() contract.Reading {
		read := all()
		return func(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
			return func(yield func(blocks.Block, error) bool) {
				for b, err := range read(ctx, wanted) {
					if err == nil && len(b.RawData()) == 65536 {
						if leaves.Add(1) > 12 {
							err = context.DeadlineExceeded
						}
					}
					if !yield(b, err) || err != nil {
						return
					}
				}
			}
		}
	}))
	defer server.Close()
	for _, path := range []string{"/ipfs/" + root + "/sub/large.bin", "/ipfs/" + root + "?format=car", "/ipfs/" + root + "?format=tar"} {
		leaves.Store(0)
		response, err := http.Get(server.URL + path)
		if err != nil {
			continue // nothing had been sent
		}
		if _, err := io.Copy(io.Discard, response.Body); err == nil && response.StatusCode < http.StatusBadRequest {
			t.Errorf("%s: %s, and ends as if it were whole", path, response.Status)
		}
		response.Body.Close()
	}
}

package node

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"iter"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Denied content is refused in every format and below other content, and a response that has begun is
// aborted.
func TestGatewayDenies(t *testing.T) {
	holder := start(t, testConfig(t))
	large := random(t, 300_000)
	root := site(t, holder, large)
	index := indexOf(t, holder, root)
	leaf := add(t, holder, large[:65536], "raw-leaves=true")
	secret := add(t, holder, []byte("secret"), "raw-leaves=true")
	list := filepath.Join(t.TempDir(), "list")
	if err := os.WriteFile(list, []byte("/ipfs/"+leaf.String()+"\n/ipfs/"+root+"/sub/*\n/ipfs/"+secret.String()+" gateway_status=451\n/ipfs/"+root+"/index.html\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, fetch := range []bool{false, true} {
		denied, err := denylist.Open([]string{list}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		config := testConfig(t)
		config.GatewayFetch, config.Denied = fetch, denied
		n := start(t, config)
		if fetch {
			n.Peer([]peer.AddrInfo{info(holder)})
			holder.Peer([]peer.AddrInfo{info(n)})
		}
		server := httptest.NewServer(n.Gateway(readingFrom(holder)))
		defer server.Close()
		for _, test := range []struct {
			path, match string
			status      int
		}{
			{"/ipfs/" + secret.String(), "", 451},
			{"/ipfs/" + secret.String(), `"` + secret.String() + `"`, 451},
			{"/ipfs/" + secret.String() + "?format=raw", "", 451},
			{"/ipfs/" + root + "/sub/large.bin", "", 410},
			{"/ipfs/" + root + "/", "", 410}, // shows index.html
			{"/ipfs/" + index, "", 200},      // which is not denied elsewhere
		} {
			r, err := http.NewRequest(http.MethodGet, server.URL+test.path, nil)
			if err != nil {
				t.Fatal(err)
			}
			if test.match != "" {
				r.Header.Set("If-None-Match", test.match)
			}
			response, err := http.DefaultTransport.RoundTrip(r)
			if err != nil {
				t.Errorf("%s: %v", test.path, err)
				continue
			}
			body, err := io.ReadAll(response.Body)
			response.Body.Close()
			if err != nil || response.StatusCode != test.status || test.status > 400 && (!strings.Contains(string(body), "denylist") || response.Header.Get("Etag") != "") {
				t.Errorf("fetch %t, %s: %s, %v, %v %.100s", fetch, test.path, response.Status, err, response.Header, body)
			}
		}
		// A CAR export that contains a denied block.
		response, err := http.Get(server.URL + "/ipfs/" + root + "?format=car")
		if err == nil {
			_, err = io.Copy(io.Discard, response.Body)
			response.Body.Close()
			if err == nil && response.StatusCode < http.StatusBadRequest {
				t.Errorf("fetch %t: a CAR ends as if it were whole: %s", fetch, response.Status)
			}
		}
	}
}

// The directories on a path are read from other peers only once.
func TestGatewayReadsDirectoriesOnce(t *testing.T) {
	holder, config := start(t, testConfig(t)), testConfig(t)
	config.GatewayFetch = false
	n := start(t, config)
	file := add(t, holder, []byte("deep"), "raw-leaves=true")
	if code, body := rpc(t, holder, "files/cp?parents=true&arg=/ipfs/"+file.String()+"&arg=/1/2/3/4/5/6/7/8/file"); code != http.StatusOK {
		t.Fatal(body)
	}
	root := dirCid(t, holder, "/1")
	var mu sync.Mutex
	requested := map[cid.Cid]int{}
	read := readingFrom(holder)()
	server := httptest.NewServer(n.Gateway(func() contract.Reading {
		return func(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
			mu.Lock()
			defer mu.Unlock()
			for _, c := range wanted {
				requested[c]++
			}
			return read(ctx, wanted)
		}
	}))
	response, err := http.Get(server.URL + "/ipfs/" + root + "/2/3/4/5/6/7/8/file")
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(response.Body)
	response.Body.Close()
	server.Close()
	if err != nil || string(body) != "deep" {
		t.Fatalf("%s %q %v", response.Status, body, err)
	}
	for c, times := range requested {
		if times > 1 {
			t.Errorf("%s was read %d times", c, times)
		}
	}
	if len(requested) != 9 {
		t.Errorf("%d blocks were read, want 9", len(requested))
	}
}

// A client that uses the gateway as its HTTP proxy reaches subdomains without DNS, with or without CONNECT.
func TestGatewayAsProxy(t *testing.T) {
	n := start(t, testConfig(t))
	host := add(t, n, []byte("hello"), "raw-leaves=true").String() + ".ipfs.localhost"
	server := httptest.NewServer(n.Gateway(nil))
	defer server.Close()
	for _, requests := range [][]string{
		{"GET http://" + host + "/ HTTP/1.1\r\nHost: " + host + "\r\n\r\n"},
		{"CONNECT " + host + ":80 HTTP/1.1\r\nHost: " + host + ":80\r\n\r\n", "GET / HTTP/1.1\r\nHost: " + host + "\r\n\r\n"},
	} {
		c, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		answers, body := bufio.NewReader(c), []byte(nil)
		for _, text := range requests {
			if _, err := io.WriteString(c, text); err != nil {
				t.Fatal(err)
			}
			response, err := http.ReadResponse(answers, &http.Request{Method: text[:strings.Index(text, " ")]})
			if err != nil || response.StatusCode != http.StatusOK {
				t.Fatalf("%.20s: %v %v", text, response, err)
			}
			if strings.HasPrefix(text, "GET") {
				body, err = io.ReadAll(response.Body)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		c.Close()
		if string(body) != "hello" {
			t.Errorf("%.20s: %q", requests[0], body)
		}
	}
}

// A range of a file is served although another part is missing, and the full file does not appear complete.
func TestGatewayRangeOfIncompleteFile(t *testing.T) {
	holder, config := start(t, testConfig(t)), testConfig(t)
	config.GatewayFetch = false
	n := start(t, config)
	data := random(t, 3*65536)
	file := add(t, holder, data, "raw-leaves=true&chunker=size-65536").String()
	hole := add(t, holder, data[65536:2*65536], "raw-leaves=true")
	all := readingFrom(holder)
	server := httptest.NewServer(n.Gateway(func() contract.Reading {
		read := all()
		return func(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
			return func(yield func(blocks.Block, error) bool) {
				for b, err := range read(ctx, wanted) {
					if err == nil && b.Cid().Equals(hole) {
						b, err = nil, api.Errorf(api.CodeNotFound, "nobody has it")
					}
					if !yield(b, err) || err != nil {
						return
					}
				}
			}
		}
	}))
	defer server.Close()
	for _, test := range []struct {
		part     string
		from, to int // byte offsets; to is 0 if the range is unavailable
	}{{"bytes=10-19", 10, 20}, {"bytes=131072-131081", 131072, 131082}, {"bytes=65530-65540", 0, 0}, {"bytes=70000-70010", 0, 0}, {"", 0, 0}} {
		r, err := http.NewRequest(http.MethodGet, server.URL+"/ipfs/"+file, nil)
		if err != nil {
			t.Fatal(err)
		}
		if test.part != "" {
			r.Header.Set("Range", test.part)
		}
		response, err := http.DefaultTransport.RoundTrip(r)
		var body []byte
		if err == nil {
			body, err = io.ReadAll(response.Body)
			response.Body.Close()
		}
		had := err == nil && response.StatusCode < http.StatusBadRequest
		if had != (test.to > 0) || had && !bytes.Equal(body, data[test.from:test.to]) {
			t.Errorf("%q: %v, %d bytes, %v", test.part, response, len(body), err)
		}
	}
}

// A path through nested maps in a large block is either cheap or refused.
func TestGatewayPathInOneBlock(t *testing.T) {
	n := start(t, testConfig(t))
	const depth = 300
	text := `{"pad":"` + strings.Repeat("x", 1_000_000) + `","a":` + strings.Repeat(`{"a":`, depth) + `1` + strings.Repeat("}", depth+1)
	block, kind := upload(t, []byte(text))
	r := httptest.NewRequest(http.MethodPost, "/api/v0/dag/put?store-codec=dag-cbor&input-codec=dag-json", block)
	r.Header.Set("Content-Type", kind)
	w := httptest.NewRecorder()
	n.serveCommand(w, r, kuborpc.Call{Name: "dag/put"})
	var put struct{ Cid map[string]string }
	if err := json.Unmarshal(w.Body.Bytes(), &put); err != nil || w.Code != http.StatusOK {
		t.Fatalf("%d %s %v", w.Code, w.Body, err)
	}
	ask := func(names int) (int, string) {
		w := httptest.NewRecorder()
		n.Gateway(nil).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/ipfs/"+put.Cid["/"]+strings.Repeat("/a", names)+"?format=dag-cbor", nil))
		return w.Code, w.Body.String()
	}
	if code, body := ask(depth); code != http.StatusBadRequest || !strings.Contains(body, "too many segments") {
		t.Errorf("%d names: %d %.200s", depth, code, body)
	}
	if code, body := ask(3); strings.Contains(body, "too many segments") {
		t.Errorf("3 names: %d %.200s", code, body)
	}
}

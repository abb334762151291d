package remote_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core/corerepo"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/test"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/remote"
)

func raw(format string, args ...any) blocks.Block {
	data := fmt.Appendf(nil, format, args...)
	c, err := cid.V1Builder{Codec: cid.Raw, MhType: multihash.SHA2_256}.Sum(data)
	if err != nil {
		panic(err)
	}
	b, err := blocks.NewBlockWithCid(data, c)
	if err != nil {
		panic(err)
	}
	return b
}

func pinOf(b blocks.Block) api.Pin {
	return api.Pin{Cid: api.NewCid(b.Cid()), PinOptions: api.PinOptions{Mode: api.ModeRecursive}}
}

// connect runs a Node until the test ends, without waiting for it to be ready.
func connect(t *testing.T, c remote.Config) *remote.Node {
	t.Helper()
	if c.LookEvery == 0 {
		c.LookEvery = 20 * time.Millisecond
	}
	n, err := remote.New(c, testLogger())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("the node ended with %v", err)
		}
	})
	return n
}

func reach(t *testing.T, n *remote.Node) *remote.Node {
	t.Helper()
	select {
	case <-n.Ready():
	case <-t.Context().Done():
		t.Fatal("the node was not reached")
	}
	return n
}

// await polls until is returns true.
func await(t *testing.T, is func() bool) {
	t.Helper()
	for look := time.NewTicker(10 * time.Millisecond); !is(); {
		select {
		case <-look.C:
		case <-t.Context().Done():
			t.Fatal("it did not come to that")
		}
	}
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func code(t *testing.T, err error, want api.Code) {
	t.Helper()
	if api.CodeOf(err) != want {
		t.Fatalf("code %q of error %v; want %q", api.CodeOf(err), err, want)
	}
}

func TestOverSocket(t *testing.T) {
	dir := t.TempDir()
	k := newKubo(t, filepath.Join(dir, "ipfs"), filepath.Join(dir, "api.sock"))
	k.run(t)
	n := reach(t, connect(t, remote.Config{URL: k.url(), Owner: test.RandPeerIDFatal(t)}))
	b := raw("through a socket")
	ok(t, n.PutBlocks(t.Context(), []blocks.Block{b}))
	ok(t, n.Pin(t.Context(), []api.Pin{pinOf(b)}))
	if kept, err := n.Pinned(t.Context(), b.Cid()); err != nil || !kept {
		t.Fatalf("pinned is %v, %v", kept, err)
	}
	resp := httptest.NewRecorder()
	n.RPC().ServeHTTP(resp, httptest.NewRequest(http.MethodPost, "/api/v0/cat/"+b.Cid().String(), nil))
	if resp.Code != http.StatusOK || resp.Body.String() != "through a socket" {
		t.Errorf("cat answers %d %s", resp.Code, resp.Body)
	}
}

// A stopped node is unavailable and usable again when it is back. If it lost its repository, the
// repository ID changes.
func TestOutageAndRecovery(t *testing.T) {
	dir, at := filepath.Join(t.TempDir(), "ipfs"), filepath.Join(t.TempDir(), "api.sock")
	k := newKubo(t, dir, at)
	stop := k.run(t)
	n := reach(t, connect(t, remote.Config{URL: k.url(), Owner: test.RandPeerIDFatal(t)}))
	first, err := n.RepoID(t.Context())
	ok(t, err)
	b := raw("kept")
	ok(t, n.PutBlocks(t.Context(), []blocks.Block{b}))
	ok(t, n.Pin(t.Context(), []api.Pin{pinOf(b)}))
	free := func() error { _, err := n.Free(t.Context()); return err }
	for _, emptied := range []bool{false, true} {
		stop()
		await(t, func() bool { return free() != nil })
		if err := free(); !errors.Is(err, api.ErrNodeAway) || api.CodeOf(err) != api.CodeUnavailable {
			t.Fatalf("a node that has stopped says %v", err)
		}
		_, err := n.Kept(t.Context(), []cid.Cid{b.Cid()})
		code(t, err, api.CodeUnavailable)
		if emptied {
			ok(t, os.RemoveAll(dir))
		}
		stop = newKubo(t, dir, at).run(t)
		await(t, func() bool { return free() == nil })
		if kept, err := n.Pinned(t.Context(), b.Cid()); err != nil || kept == emptied {
			t.Errorf("pinned is %v, %v", kept, err)
		}
		if id, err := n.RepoID(t.Context()); err != nil || (id == first) == emptied {
			t.Errorf("the repository was %s and is %s, %v", first, id, err)
		}
	}
}

// A second peer gets an error that names the owner and the fix.
func TestOneNodeForOnePeer(t *testing.T) {
	k := newKubo(t, filepath.Join(t.TempDir(), "ipfs"), "127.0.0.1:0")
	k.run(t)
	first, second := test.RandPeerIDFatal(t), test.RandPeerIDFatal(t)
	probe := func(owner peer.ID) error {
		_, _, err := remote.Probe(t.Context(), remote.Config{URL: k.url(), Owner: owner})
		return err
	}
	ok(t, probe(second)) // Probe does not take ownership
	n := reach(t, connect(t, remote.Config{URL: k.url(), Owner: first}))
	ok(t, probe(first))
	err := probe(second)
	code(t, err, api.CodeConflict)
	_, release, found := strings.Cut(err.Error(), "'ipfs pin rm ")
	if !found || !strings.Contains(err.Error(), first.String()) {
		t.Fatalf("nothing says whose the node is, and how to let go of it: %v", err)
	}
	late := connect(t, remote.Config{URL: k.url(), Owner: second})
	await(t, func() bool {
		_, err := late.Free(t.Context())
		return err != nil && strings.Contains(err.Error(), first.String())
	})
	for range n.UserPins(t.Context()) {
		t.Error("the mark of a peer is shown as a pin of a user's")
	}
	c, err := cid.Decode(strings.TrimSuffix(release, "'"))
	ok(t, err)
	kuboRepo{}.PinByUser(t, kuboNode{n, k}, c, "")
	await(t, func() bool { // either may own it now
		_, one := n.Free(t.Context())
		_, other := late.Free(t.Context())
		return (one == nil) != (other == nil)
	})
}

// The errors for an unusable node name the fix.
func TestRefused(t *testing.T) {
	for name, test := range map[string]struct {
		status int
		body   string
		code   api.Code
		reason api.PinReason
		says   string
	}{
		"credentials": {http.StatusUnauthorized, "", api.CodeUnauthorized, api.ReasonDenied, "ipfs.node_auth"},
		"forbidden":   {http.StatusForbidden, `{"Message":"not for you","Type":"error"}`, api.CodeForbidden, api.ReasonDenied, "denied 'version': not for you"},
		"no Kubo":     {http.StatusNotFound, "404 page not found", api.CodeUnsupported, api.ReasonNodeDown, "port 5001"},
		"starting":    {http.StatusServiceUnavailable, "starting", api.CodeUnavailable, api.ReasonNodeDown, "starting"},
		"old":         {http.StatusOK, `{"Version":"0.29.0"}`, api.CodeUnsupported, api.ReasonNodeDown, "0.38 or later"},
		"other":       {http.StatusOK, `{"Version":"blue"}`, api.CodeUnsupported, api.ReasonNodeDown, "not a Kubo version"},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if user, password, _ := r.BasicAuth(); user != "ann" || password != "secret:1" {
					t.Errorf("the credentials are %s:%s", user, password)
				}
				w.Header().Set("Content-Type", "application/json")
				w.WriteHeader(test.status)
				_, _ = io.WriteString(w, test.body) // the client would notice a failure
			}))
			defer server.Close()
			_, _, err := remote.Probe(t.Context(), remote.Config{URL: server.URL, Authorization: "ann:secret:1"})
			code(t, err, test.code)
			if reason := api.ReasonOf(err); reason != test.reason {
				t.Errorf("the reason is %q; want %q", reason, test.reason)
			}
			if !strings.Contains(err.Error(), test.says) {
				t.Errorf("%v does not say %q", err, test.says)
			}
		})
	}
	_, _, err := remote.Probe(t.Context(), remote.Config{URL: "http://ann:secret@127.0.0.1:5001"})
	code(t, err, api.CodeInvalid)
	if strings.Contains(err.Error(), "secret") {
		t.Errorf("the error tells a password: %v", err)
	}
}

// TestCredentials: Kubo's forms work. Any other text with a colon is a user and a password, and one
// without is a token.
func TestCredentials(t *testing.T) {
	for given, want := range map[string]string{
		"":                       "",
		"ann:secret":             "Basic YW5uOnNlY3JldA==",
		"a.token-of_Kubo":        "Bearer a.token-of_Kubo",
		"bearer:TOKEN":           "Bearer TOKEN",
		"bearer:with:colon":      "Bearer with:colon",
		"basic:ann:secret":       "Basic YW5uOnNlY3JldA==",
		"basic:YW5uOnNlY3JldA==": "Basic YW5uOnNlY3JldA==",
		"basic:password":         "Basic YmFzaWM6cGFzc3dvcmQ=", // a user named basic
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if got := r.Header.Get("Authorization"); got != want {
				t.Errorf("%q is sent as %q, want %q", given, got, want)
			}
			w.WriteHeader(http.StatusUnauthorized)
		}))
		_, _, err := remote.Probe(t.Context(), remote.Config{URL: server.URL, Authorization: given})
		server.Close()
		code(t, err, api.CodeUnauthorized)
		if given != "" && strings.Contains(err.Error(), given) {
			t.Errorf("the error tells the credentials: %v", err)
		}
	}
}

// Added blocks survive the node's own GC, and are released if no pin follows.
func TestAddSurvivesGC(t *testing.T) {
	k := newKubo(t, filepath.Join(t.TempDir(), "ipfs"), "127.0.0.1:0")
	k.run(t)
	n := reach(t, connect(t, remote.Config{URL: k.url(), Owner: test.RandPeerIDFatal(t)}))
	release, err := n.Lease(t.Context())
	ok(t, err)
	batch := []blocks.Block{raw("one"), raw("two")}
	ok(t, n.PutBlocks(t.Context(), batch))
	loose := raw("not of an add")
	release()
	ok(t, n.PutBlocks(t.Context(), []blocks.Block{loose}))
	ok(t, corerepo.GarbageCollect(k.node, t.Context()))
	has, err := n.Has(t.Context(), []cid.Cid{batch[0].Cid(), batch[1].Cid(), loose.Cid()})
	if err != nil || !has[0] || !has[1] || has[2] {
		t.Fatalf("after a collection there are %v, %v", has, err)
	}
	for pin := range n.UserPins(t.Context()) {
		t.Errorf("a pin of an add is shown as a user's: %v", pin)
	}
}

// A node that reaches no holder gets the blocks relayed by the peer.
func TestRelay(t *testing.T) {
	k := newKubo(t, filepath.Join(t.TempDir(), "ipfs"), "127.0.0.1:0")
	k.run(t)
	have := map[cid.Cid]blocks.Block{}
	n := reach(t, connect(t, remote.Config{URL: k.url(), Owner: test.RandPeerIDFatal(t), StallTimeout: 100 * time.Millisecond, StallLimit: 2, Elsewhere: elsewhere(have)}))
	top, leaves := tree(t, 40)
	for _, b := range append(leaves[1:], top) {
		have[b.Cid()] = b
	}
	if slow.Enabled() { // a failing fetch waits for several stalls
		code(t, n.Fetch(t.Context(), pinOf(top), nil, nil, nil), api.CodeUnavailable) // one leaf is unavailable
	}
	have[leaves[0].Cid()] = leaves[0]
	var blocks uint64
	ok(t, n.Fetch(t.Context(), pinOf(top), nil, func(b, _ uint64) { blocks = b }, nil))
	ok(t, n.Pin(t.Context(), []api.Pin{pinOf(top)}))
	if complete, missing, err := n.Complete(t.Context(), pinOf(top)); err != nil || !complete {
		t.Errorf("complete is %v, missing %s, %v", complete, missing, err)
	}
	if blocks != 41 {
		t.Errorf("progress reported %d blocks", blocks)
	}
}

func TestRPC(t *testing.T) {
	k := newKubo(t, filepath.Join(t.TempDir(), "ipfs"), "127.0.0.1:0")
	k.run(t)
	n := reach(t, connect(t, remote.Config{URL: k.url(), Owner: test.RandPeerIDFatal(t), Origins: []string{"https://webui.example"}}))
	hello := raw("hello")
	ok(t, n.PutBlocks(t.Context(), []blocks.Block{hello}))
	for _, test := range []struct {
		path, origin string
		status       int
		says         string
	}{
		{"id", "", http.StatusOK, n.ID().String()},
		{"files/mkdir?arg=/d", "", http.StatusOK, ""},
		{"files/ls", "", http.StatusOK, `"Name":"d"`},
		{"cat/" + hello.Cid().String(), "", http.StatusOK, "hello"},
		{"cat?arg=nonsense", "", http.StatusInternalServerError, `"Type":"error"`},
		{"shutdown", "", http.StatusForbidden, "stop the peer"},
		{"config/replace/x", "", http.StatusForbidden, ""},
		{"pin/add?arg=x", "", http.StatusForbidden, "IPFS API proxy"},
		{"nonsense", "", http.StatusNotFound, ""},
		{"id", "https://webui.example", http.StatusOK, ""},
		{"id", "https://evil.example", http.StatusForbidden, ""},
	} {
		r := httptest.NewRequest(http.MethodPost, "/api/v0/"+test.path, nil)
		if test.origin != "" {
			r.Header.Set("Origin", test.origin)
		}
		resp := httptest.NewRecorder()
		n.RPC().ServeHTTP(resp, r)
		if resp.Code != test.status || !strings.Contains(resp.Body.String(), test.says) {
			t.Errorf("%s from %q: %d %s", test.path, test.origin, resp.Code, resp.Body)
		}
	}
	select {
	case <-n.FilesChanged():
	default:
		t.Error("nobody is told that the tree of files has changed")
	}
	if root, err := n.Files(t.Context()); err != nil || !root.Defined() {
		t.Errorf("the tree of files is %s, %v", root, err)
	}
	_, err := n.Mount(t.Context(), "")
	code(t, err, api.CodeUnsupported)
}

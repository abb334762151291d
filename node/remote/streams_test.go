package remote_test

import (
	"bytes"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/test"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/remote"
)

// lossyProxy is a reverse proxy that drops trailers, as nginx does. It can also cut
// the responses to one command and still end them cleanly.
type lossyProxy struct {
	kubo *kubo
	cut  atomic.Pointer[cutRule]
}

type cutRule struct {
	command string
	keep    func(body []byte) []byte
}

func (p *lossyProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	request, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	r.Body = io.NopCloser(bytes.NewReader(request))
	upstream := httptest.NewRecorder()
	p.kubo.server.Config.Handler.ServeHTTP(upstream, r.Clone(r.Context())) // Kubo changes the path
	body := upstream.Body.Bytes()
	if rule := p.cut.Load(); rule != nil && upstream.Code == http.StatusOK && r.URL.Path == "/api/v0/"+rule.command {
		body = rule.keep(body)
	}
	maps.Copy(w.Header(), upstream.Result().Header)
	w.Header().Del("Trailer")
	w.WriteHeader(upstream.Code)
	_, _ = w.Write(body)
}

func behindLossyProxy(t *testing.T) (*remote.Node, *lossyProxy) {
	t.Helper()
	k := newKubo(t, filepath.Join(t.TempDir(), "ipfs"), "127.0.0.1:0")
	k.run(t)
	proxy := &lossyProxy{kubo: k}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return reach(t, connect(t, remote.Config{URL: server.URL, Owner: test.RandPeerIDFatal(t)})), proxy
}

func nothing([]byte) []byte { return nil }

// firstRecord keeps the first of several records, or half of the only one.
func firstRecord(body []byte) []byte {
	if first, rest, _ := bytes.Cut(body, []byte("\n")); len(rest) > 0 {
		return first
	}
	return body[:len(body)/2]
}

// Kubo reports a missing block in a trailer. Check finds the block without it. (INV-PINNED)
func TestCheckWithoutTrailers(t *testing.T) {
	n, proxy := behindLossyProxy(t)
	top, leaves := tree(t, 100)
	empty := raw("")
	ok(t, n.PutBlocks(t.Context(), append([]blocks.Block{top, empty}, leaves...)))
	check := func(root blocks.Block, want cid.Cid) {
		t.Helper()
		if missing, err := n.Check(t.Context(), pinOf(root), 0, nil); err != nil || missing != want {
			t.Errorf("missing is %v, %v; want %v", missing, err, want)
		}
	}
	check(top, cid.Undef)
	check(empty, cid.Undef)

	proxy.cut.Store(&cutRule{"dag/stat", firstRecord})
	check(top, cid.Undef)
	proxy.cut.Store(nil)

	ok(t, proxy.kubo.node.Blockstore.DeleteBlock(t.Context(), leaves[70].Cid()))
	check(top, leaves[70].Cid())
}

// A truncated response is an error, not a shorter list, a missing block or a success.
func TestTruncatedResponses(t *testing.T) {
	n, proxy := behindLossyProxy(t)
	top, leaves := tree(t, 3)
	ok(t, n.PutBlocks(t.Context(), append([]blocks.Block{top}, leaves...)))
	for _, leaf := range leaves {
		kuboRepo{}.PinByUser(t, kuboNode{n, proxy.kubo}, leaf.Cid(), "mine")
	}
	userPins := func() error {
		for _, err := range n.UserPins(t.Context()) {
			if err != nil {
				return err
			}
		}
		return nil
	}
	for _, c := range []struct {
		rule cutRule
		call func() error
	}{
		{cutRule{"pin/ls", firstRecord}, userPins},
		{cutRule{"pin/ls", nothing}, userPins},
		{cutRule{"block/get", firstRecord}, func() error { _, err := n.LocalBlock(t.Context(), top.Cid()); return err }},
		{cutRule{"repo/stat", nothing}, func() error { _, err := n.RepoStat(t.Context()); return err }},
		{cutRule{"dag/resolve", nothing}, func() error {
			_, err := n.Resolve(t.Context(), api.Path("/ipld/"+top.Cid().String()+"/Links/0/Hash"))
			return err
		}},
	} {
		ok(t, c.call())
		proxy.cut.Store(&c.rule)
		if err := c.call(); api.CodeOf(err) != api.CodeUnavailable {
			t.Errorf("%s was cut, and the error is %v", c.rule.command, err)
		}
		proxy.cut.Store(nil)
	}
}

// Kubo reports the failure of a garbage collection in a trailer.
func TestFailedGCWithoutTrailers(t *testing.T) {
	n, proxy := behindLossyProxy(t)
	top, leaves := tree(t, 3)
	ok(t, n.PutBlocks(t.Context(), append([]blocks.Block{top}, leaves...)))
	ok(t, n.Pin(t.Context(), []api.Pin{pinOf(top)}))
	ok(t, n.GC(t.Context(), nil))
	ok(t, proxy.kubo.node.Blockstore.DeleteBlock(t.Context(), top.Cid()))
	if err := n.GC(t.Context(), nil); err == nil || !strings.Contains(err.Error(), top.Cid().String()) {
		t.Errorf("a collection that could not read a pin ends with %v", err)
	}
}

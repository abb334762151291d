package remote_test

import (
	"context"
	"iter"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/test"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/bodydrain"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/remote"
)

// elsewhere simulates other peers that have the given blocks.
func elsewhere(have map[cid.Cid]blocks.Block) func() contract.Reading {
	return func() contract.Reading {
		return func(_ context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
			return func(yield func(blocks.Block, error) bool) {
				for _, c := range wanted {
					if b, ok := have[c]; ok && !yield(b, nil) {
						return
					}
				}
			}
		}
	}
}

// A pin that lacks a block stays during a failed repair, because it protects the other blocks.
func TestRepairKeepsPin(t *testing.T) {
	for _, user := range []api.PinMode{"", api.ModeRecursive} { // without and with a user pin of the same CID
		k := newKubo(t, filepath.Join(t.TempDir(), "ipfs"), "127.0.0.1:0")
		k.run(t)
		have := map[cid.Cid]blocks.Block{}
		n := reach(t, connect(t, remote.Config{URL: k.url(), Owner: test.RandPeerIDFatal(t), StallLimit: 3, StallTimeout: time.Millisecond, Elsewhere: elsewhere(have)}))
		top, leaves := tree(t, 3)
		pin := pinOf(top)
		ok(t, n.PutBlocks(t.Context(), append(leaves, top)))
		if user != "" {
			kuboRepo{}.PinByUser(t, kuboNode{n, k}, top.Cid(), user)
		}
		ok(t, n.Pin(t.Context(), []api.Pin{pin}))
		ok(t, k.node.Blockstore.DeleteBlock(t.Context(), leaves[1].Cid()))
		if slow.Enabled() { // a failing fetch waits for several stalls
			code(t, n.Fetch(t.Context(), pin, nil, nil, nil), api.CodeUnavailable)
			if kept, err := n.Pinned(t.Context(), top.Cid()); err != nil || !kept {
				t.Errorf("with a user's pin %q: pinned is %v after a fetch in vain, %v", user, kept, err)
			}
		}
		have[leaves[1].Cid()] = leaves[1]
		var reported uint64
		ok(t, n.Fetch(t.Context(), pin, nil, func(b, _ uint64) { reported = b }, nil))
		complete, missing, err := n.Complete(t.Context(), pin)
		if kept, unknown := n.Pinned(t.Context(), top.Cid()); err != nil || !complete || unknown != nil || !kept || reported != 4 {
			t.Errorf("with a user's pin %q: after a fetch %s is missing, %v; pinned is %v, %v; progress reported %d blocks", user, missing, err, kept, unknown, reported)
		}
	}
}

// A pin that a user of the node took over or removed is reported, and recreated without touching the
// user's.
func TestPinTaken(t *testing.T) {
	k := newKubo(t, filepath.Join(t.TempDir(), "ipfs"), "127.0.0.1:0")
	k.run(t)
	n := reach(t, connect(t, remote.Config{URL: k.url(), Owner: test.RandPeerIDFatal(t), SurveyEvery: 10 * time.Millisecond}))
	taken, removed, beside, untouched := raw("taken"), raw("removed"), raw("beside a user's"), raw("untouched")
	all := []blocks.Block{taken, removed, beside, untouched}
	user := func(b blocks.Block, mode api.PinMode) { kuboRepo{}.PinByUser(t, kuboNode{n, k}, b.Cid(), mode) }
	ok(t, n.PutBlocks(t.Context(), all))
	user(beside, api.ModeRecursive)
	for _, b := range all {
		ok(t, n.Pin(t.Context(), []api.Pin{pinOf(b)}))
	}
	user(taken, api.ModeRecursive)
	user(removed, "")
	reported := map[cid.Cid]bool{}
	await(t, func() bool {
		select {
		case <-n.DamageFound():
		default:
		}
		for _, c := range n.Damaged() {
			reported[c] = true
		}
		return reported[taken.Cid()] && reported[removed.Cid()]
	})
	if len(reported) != 2 {
		t.Errorf("%d pins are said to be gone", len(reported))
	}
	ok(t, n.Pin(t.Context(), []api.Pin{pinOf(taken)}))
	user(taken, "") // the cluster's pin stays
	if kept, err := n.Kept(t.Context(), []cid.Cid{taken.Cid(), removed.Cid(), beside.Cid()}); err != nil || !kept[0] || kept[1] || !kept[2] {
		t.Errorf("kept is %v, %v", kept, err)
	}
}

// A cluster acting as the node keeps pins whose blocks it has lost, and they must not count as
// complete. A Kubo that identifies as a cluster stands in for it.
func TestClusterLosesBlocks(t *testing.T) {
	k := newKubo(t, filepath.Join(t.TempDir(), "ipfs"), "127.0.0.1:0")
	k.run(t)
	at, err := url.Parse(k.url())
	ok(t, err)
	proxy := httptest.NewServer(bodydrain.Handler(&httputil.ReverseProxy{FlushInterval: -1, Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(at) },
		ModifyResponse: func(r *http.Response) error { r.Header.Set("Server", "ipfsproxy"); return nil }}))
	t.Cleanup(proxy.Close)
	n := reach(t, connect(t, remote.Config{URL: proxy.URL, Owner: test.RandPeerIDFatal(t), SurveyEvery: 10 * time.Millisecond}))
	top, leaves := tree(t, 3)
	ok(t, n.PutBlocks(t.Context(), append(leaves, top)))
	ok(t, n.Pin(t.Context(), []api.Pin{pinOf(top), pinOf(leaves[0])}))
	if missing, err := n.Check(t.Context(), pinOf(top), 0, nil); err != nil || missing.Defined() {
		t.Fatalf("%s is missing, %v", missing, err)
	}
	ok(t, k.node.Blockstore.DeleteBlock(t.Context(), top.Cid())) // Kubo's 'pin verify' ignores leaves
	reported := map[cid.Cid]bool{}
	await(t, func() bool {
		for _, c := range n.Damaged() {
			reported[c] = true
		}
		return reported[top.Cid()]
	})
	if missing, err := n.Check(t.Context(), pinOf(top), 0, nil); err != nil || missing != top.Cid() {
		t.Errorf("%s is missing of a pin that lacks a block, %v", missing, err)
	}
	if missing, err := n.Check(t.Context(), pinOf(leaves[0]), 0, nil); err != nil || missing.Defined() || reported[leaves[0].Cid()] {
		t.Errorf("%s is missing of a whole pin, %v", missing, err)
	}
	ok(t, n.PutBlocks(t.Context(), []blocks.Block{top}))
	await(t, func() bool {
		missing, err := n.Check(t.Context(), pinOf(top), 0, nil)
		return err == nil && !missing.Defined()
	})
}

// The node accepts blocks of the maximum size, regardless of its own limit.
func TestBigBlock(t *testing.T) {
	k := newKubo(t, filepath.Join(t.TempDir(), "ipfs"), "127.0.0.1:0")
	k.run(t)
	n := reach(t, connect(t, remote.Config{URL: k.url(), Owner: test.RandPeerIDFatal(t)}))
	ok(t, n.PutBlocks(t.Context(), []blocks.Block{raw("%s", strings.Repeat("x", 2<<20+1))}))
}

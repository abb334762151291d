package node

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	car "github.com/ipld/go-car/v2"
	"github.com/ipld/go-car/v2/storage"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// testGateway serves a root with 600 subtrees of two leaves, which is more than a fetch's window. Each CAR also
// has a foreign block.
type testGateway struct {
	all            []blocks.Block // depth first
	below          map[string][]blocks.Block
	foreign        blocks.Block
	pin            api.Pin
	requests, sent atomic.Int64
	lacks          func(*http.Request, blocks.Block) bool // may be nil
}

func newTestGateway(t *testing.T) *testGateway {
	g := &testGateway{below: map[string][]blocks.Block{}, foreign: rawBlock(t, []byte("foreign"))}
	var inner []blocks.Block
	for i := range 600 {
		a, b := rawBlock(t, fmt.Appendf(nil, "a%200d", i)), rawBlock(t, fmt.Appendf(nil, "b%200d", i))
		subtree := []blocks.Block{parent(t, a, b), a, b}
		g.below[subtree[0].Cid().String()], g.below[a.Cid().String()], g.below[b.Cid().String()] = subtree, subtree[1:2], subtree[2:]
		g.all, inner = append(g.all, subtree...), append(inner, subtree[0])
	}
	g.all = slices.Insert(g.all, 0, parent(t, inner...))
	g.below[g.all[0].Cid().String()], g.pin = g.all, dataPin(g.all[0].Cid())
	return g
}

func (g *testGateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g.requests.Add(1)
	below := g.below[path.Base(r.URL.Path)]
	switch {
	case g.lacks != nil && g.lacks(r, below[0]):
		http.NotFound(w, r)
	case r.FormValue("format") == "raw":
		g.sent.Add(1)
		_, _ = w.Write(below[0].RawData())
	default:
		out, err := storage.NewWritable(w, []cid.Cid{below[0].Cid()}, car.WriteAsCarV1(true))
		for _, b := range slices.Insert(slices.Clone(below), 1, g.foreign) {
			if err != nil || g.lacks != nil && g.lacks(r, b) {
				return
			}
			g.sent.Add(1)
			err = out.Put(r.Context(), b.Cid().KeyString(), b.RawData())
		}
	}
}

// client starts a node whose source is g.
func (g *testGateway) client(t *testing.T, c Config) *Node {
	server := httptest.NewServer(g)
	t.Cleanup(server.Close)
	c.Cluster.Gateways = sourcegateway.List{server.URL}
	n, err := New(c, testLogger())
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() {
		ended <- n.Run(t.Context())
	}()
	select {
	case <-n.Ready():
	case err := <-ended:
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return n
}

func TestSourceGatewaySendsOneCAR(t *testing.T) {
	g, ctx, c := newTestGateway(t), testContext(t), testConfig(t)
	c.FetchRate = 1 << 20
	n, collected := g.client(t, c), false
	got := fetched(t, func(progress func(blocks, bytes uint64)) error {
		return n.Fetch(ctx, g.pin, nil, func(blocks, bytes uint64) {
			if progress(blocks, bytes); blocks > 900 && !collected {
				collected = true
				if err := n.GC(ctx, func(api.RepoGCKey) {}); err != nil {
					t.Error(err)
				}
			}
		}, func(context.Context) error {
			if g.sent.Load() != 1 {
				t.Errorf("%d blocks before the permit", g.sent.Load())
			}
			return nil
		})
	})
	if got.Blocks != uint64(len(g.all)) || got.Bytes != uint64(totalSize(g.all)) || g.requests.Load() != 2 || n.Stats().FetchWaited == 0 {
		t.Errorf("%+v in %d requests; waited %v", got, g.requests.Load(), n.Stats().FetchWaited)
	}
	if missing := missingBlocks(t, n, append(g.all, g.foreign)); len(missing) != 1 || missing[0] != g.foreign {
		t.Errorf("missing: %v", missing)
	}
}

func TestSourceGatewayObeysLimits(t *testing.T) {
	g, ctx := newTestGateway(t), testContext(t)
	n, shallow, small := g.client(t, testConfig(t)), g.pin, g.pin
	for depth, want := range []int{1, 601} {
		shallow.Mode, _ = api.ModeOfDepth(depth) // both are valid
		if err := n.Fetch(ctx, shallow, nil, nil, nil); err != nil || g.sent.Load() != int64(want) || len(missingBlocks(t, n, g.all)) != len(g.all)-want {
			t.Errorf("depth %d: %d blocks, %v", depth, g.sent.Load(), err)
		}
	}
	n, small.MaxSize = g.client(t, testConfig(t)), 50_000
	if err := n.Fetch(ctx, small, nil, nil, nil); api.CodeOf(err) != api.CodeTooLarge || n.Stats().FetchedBytes > 50_201 {
		t.Errorf("after %d bytes: %v", n.Stats().FetchedBytes, err)
	}
}

// A fetch saves all that the gateway has and says why it fails. The next one requests only the rest.
func TestSourceGatewayLacksABlock(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	g, ctx, c := newTestGateway(t), testContext(t), testConfig(t)
	var restored atomic.Bool
	g.lacks = func(_ *http.Request, b blocks.Block) bool { return b == g.all[1502] && !restored.Load() }
	c.StallTimeout, c.StallLimit = safeStallTimeout, 1
	n := g.client(t, c)
	err := n.Fetch(ctx, g.pin, nil, nil, nil)
	if missing := missingBlocks(t, n, g.all); len(missing) != 1 || api.ReasonOf(err) != api.ReasonNoProgress ||
		!strings.Contains(err.Error(), "source gateway 1 answered 404") {
		t.Fatalf("%d blocks are missing: %v", len(missing), err)
	}
	restored.Store(true)
	g.sent.Store(0)
	if err := n.Fetch(ctx, g.pin, nil, nil, nil); err != nil || g.sent.Load() != 1 {
		t.Errorf("%d blocks: %v", g.sent.Load(), err)
	}
}

func TestSourceGatewayYieldsToBitswap(t *testing.T) {
	t.Parallel()
	g, ctx, origin, c := newTestGateway(t), testContext(t), start(t, testConfig(t)), testConfig(t)
	g.lacks = func(r *http.Request, b blocks.Block) bool {
		if b == g.all[900] {
			<-r.Context().Done()
		}
		return false
	}
	c.StallTimeout = time.Hour
	n := g.client(t, c)
	joinCluster(origin, n)
	if err := origin.PutBlocks(ctx, g.all[1:]); err != nil {
		t.Fatal(err)
	}
	if err := n.Fetch(ctx, g.pin, []peer.AddrInfo{info(origin)}, nil, nil); err != nil || len(missingBlocks(t, n, g.all)) > 0 {
		t.Errorf("incomplete: %v", err)
	}
}

func TestSourceGatewayObeysThePeersLimit(t *testing.T) {
	g, c := newTestGateway(t), testConfig(t)
	c.PinMost = 50_000
	n := g.client(t, c)
	for range 2 { // a retry stores nothing more
		if err := n.Fetch(testContext(t), g.pin, nil, nil, nil); api.CodeOf(err) != api.CodeTooLarge || n.Stats().FetchedBytes > 50_201 {
			t.Errorf("after %d bytes: %v", n.Stats().FetchedBytes, err)
		}
	}
}

func TestSourceGatewayObeysDenyRules(t *testing.T) {
	g, c := newTestGateway(t), testConfig(t)
	denied := g.all[2]
	c.Denied = denying(t, "/ipfs/"+denied.Cid().String())
	n := g.client(t, c)
	if err := n.Fetch(testContext(t), dataPin(g.all[1].Cid()), nil, nil, nil); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(n.RPC())
	defer server.Close()
	for _, b := range g.all[2:4] {
		data, problem := post(t, server.URL+"/api/v0/block/get?arg="+b.Cid().String(), "", nil)
		if (b == denied) != strings.Contains(problem, "denylist") || (b == denied) == slices.Equal(data, b.RawData()) {
			t.Errorf("%s: %d bytes, %q", b.Cid(), len(data), problem)
		}
	}
}

func TestSourceGatewayLearnsOnlyWhatMembersLack(t *testing.T) {
	t.Parallel()
	g, ctx, c := newTestGateway(t), testContext(t), testConfig(t)
	unanswered, shard, pinned, absent := dataPin(g.all[2].Cid()), dataPin(g.all[3].Cid()), dataPin(g.all[4].Cid()), dataPin(g.all[8].Cid())
	shard.ShardOf = "layout"
	c.Lend = func(_ context.Context, _ peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		return func(yield func(blocks.Block, error) bool) {
			if slices.Contains(wanted, unanswered.Cid.Cid) {
				yield(nil, errors.New("overloaded"))
			} else {
				yield(nil, api.ErrNotFound) // it is down
			}
		}
	}
	n := g.client(t, c)
	n.Peer([]peer.AddrInfo{{ID: "member"}})
	if err := errors.Join(n.PutBlocks(ctx, g.all[4:5]), n.Pin(ctx, []api.Pin{pinned})); err != nil { // its leaves are lost
		t.Fatal(err)
	}
	for name, pin := range map[string]api.Pin{"no answer": unanswered, "shard": shard, "repair": pinned} {
		short, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
		err := n.Fetch(short, pin, nil, nil, nil)
		if cancel(); g.requests.Swap(0) > 0 || err == nil {
			t.Errorf("%s: the gateway was asked: %v", name, err)
		}
	}
	if err := n.Fetch(ctx, absent, nil, nil, nil); err != nil {
		t.Errorf("new content while a member is down: %v", err)
	}
}

func TestSourceGatewayExplainsAStream(t *testing.T) {
	t.Parallel()
	g := newTestGateway(t)
	ctx, cancel := context.WithCancel(testContext(t))
	defer cancel()
	g.lacks = func(*http.Request, blocks.Block) bool {
		if g.requests.Load() > sourcegateway.Lookahead+1 { // the first request has failed
			cancel()
		}
		return true
	}
	var wanted []cid.Cid
	for _, b := range g.all[:2*sourcegateway.Lookahead] {
		wanted = append(wanted, b.Cid())
	}
	var problems string
	for _, err := range g.client(t, testConfig(t)).Stream(ctx, g.pin, nil)(ctx, wanted) {
		problems += sourcegateway.Problems(err)
	}
	if problems != "source gateway 1 answered 404 Not Found" {
		t.Errorf("%q", problems)
	}
}

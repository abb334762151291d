package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// file adds a file of one block to the gateway.
func (g *testGateway) file(t *testing.T, name string, size int) blocks.Block {
	b := rawBlock(t, append(make([]byte, size), name...))
	g.below[b.Cid().String()] = []blocks.Block{b}
	return b
}

func (g *testGateway) files(t *testing.T, prefix string, count, size int) (all []blocks.Block) {
	for i := range count {
		all = append(all, g.file(t, fmt.Sprint(prefix, i), size))
	}
	return all
}

// directory adds a directory, and makes it the gateway's pin.
func (g *testGateway) directory(t *testing.T, children ...blocks.Block) blocks.Block {
	root := parent(t, children...)
	g.all, g.pin = []blocks.Block{root}, dataPin(root.Cid())
	for _, child := range children {
		for _, b := range g.below[child.Cid().String()] {
			if !slices.Contains(g.all, b) {
				g.all = append(g.all, b)
			}
		}
	}
	g.below[root.Cid().String()] = g.all
	return root
}

func emptyGateway(t *testing.T) *testGateway {
	return &testGateway{below: map[string][]blocks.Block{}, foreign: rawBlock(t, []byte("foreign"))}
}

// cutOnceAt ends the first CAR that reaches a block.
func cutOnceAt(at blocks.Block) func(*http.Request, blocks.Block) bool {
	var cut atomic.Bool
	return func(r *http.Request, b blocks.Block) bool {
		return b == at && r.FormValue("format") == "car" && !cut.Swap(true)
	}
}

func asksFor(r *http.Request, roots ...blocks.Block) bool {
	return slices.ContainsFunc(roots, func(b blocks.Block) bool { return b.Cid().String() == path.Base(r.URL.Path) })
}

func (g *testGateway) requireFetch(t *testing.T, n *Node) {
	t.Helper()
	got := fetched(t, func(progress func(blocks, bytes uint64)) error {
		return n.Fetch(testContext(t), g.pin, nil, progress, nil)
	})
	if missing := missingBlocks(t, n, append(slices.Clone(g.all), g.foreign)); len(missing) != 1 || missing[0] != g.foreign ||
		got.Blocks != uint64(len(g.all)) || got.Bytes != uint64(totalSize(g.all)) {
		t.Errorf("%+v of %d blocks; %d are missing", got, len(g.all), len(missing))
	}
}

func TestSourceGatewayCutsACAROnce(t *testing.T) {
	for _, test := range []struct{ directories, size, cutAt int }{
		{1, 4096, 1}, {1, 4096, 40}, {1, 4096, 394}, {1, 4096, 400}, {4, 4096, 150}, {20, 4096, 30}, {1, 32 << 10, 200},
	} {
		t.Run(fmt.Sprint(test), func(t *testing.T) {
			g := emptyGateway(t)
			var directories []blocks.Block
			for files := range slices.Chunk(g.files(t, "", 400, test.size), 400/test.directories) {
				directories = append(directories, g.directory(t, files...))
			}
			if len(directories) > 1 {
				g.directory(t, directories...)
			}
			g.lacks = cutOnceAt(g.all[test.cutAt])
			g.requireFetch(t, g.client(t, testConfig(t)))
			if t.Log(g.requests.Load(), "requests"); g.requests.Load() > 10 {
				t.Error("want at most 10")
			}
		})
	}
}

func TestSourceGatewayRepeatsNoLargeDownloadForAFewBlocks(t *testing.T) {
	g := emptyGateway(t)
	g.directory(t, g.files(t, "", 20, 256<<10)...)
	g.lacks = cutOnceAt(g.all[14])
	if g.requireFetch(t, g.client(t, testConfig(t))); g.sent.Load() > int64(len(g.all))+2 {
		t.Errorf("%d blocks were sent for %d", g.sent.Load(), len(g.all))
	}
}

func TestSourceGatewayOfRootsCutsACAR(t *testing.T) {
	for _, at := range []int{3, 23} {
		g := emptyGateway(t)
		root := g.directory(t, g.files(t, "", 24, 256<<10)...)
		cut := cutOnceAt(g.all[at])
		g.lacks = func(r *http.Request, b blocks.Block) bool { return !asksFor(r, root) || cut(r, b) }
		g.requireFetch(t, g.client(t, testConfig(t)))
	}
}

func TestSourceGatewayOfRootsResumesInALaterAttempt(t *testing.T) {
	g := emptyGateway(t)
	root := g.directory(t, g.files(t, "", 24, 256<<10)...)
	first, cancel := context.WithCancel(testContext(t))
	defer cancel()
	g.lacks = func(r *http.Request, b blocks.Block) bool {
		return !asksFor(r, root) || b == g.all[23] && first.Err() == nil
	}
	n := g.client(t, testConfig(t))
	err := n.Fetch(first, g.pin, nil, func(blocks, _ uint64) {
		if blocks == 23 {
			cancel()
		}
	}, nil)
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	g.requireFetch(t, n)
}

// The second version has the first as its first entry, and a new block that it links from two places.
func TestSourceGatewayOfRootsSendsASecondVersion(t *testing.T) {
	g := emptyGateway(t)
	shared, twice := g.files(t, "", 48, 256<<10), g.file(t, "twice", 10)
	first := g.directory(t, shared...)
	firstPin := g.pin
	second := g.directory(t, first, g.directory(t, shared[0], twice, g.file(t, "new", 10)), shared[1], twice)
	g.lacks = func(r *http.Request, _ blocks.Block) bool { return !asksFor(r, first, second) }
	for _, update := range []bool{false, true} {
		n, ctx := g.client(t, testConfig(t)), testContext(t)
		was := fetched(t, func(progress func(blocks, bytes uint64)) error { return n.Fetch(ctx, firstPin, nil, progress, nil) })
		if !update {
			g.requireFetch(t, n)
			continue
		}
		pin := g.pin
		pin.PinUpdate = firstPin.Cid
		if err := errors.Join(n.Pin(ctx, []api.Pin{firstPin}), n.FetchUpdate(ctx, pin, was, nil, nil, nil)); err != nil || len(missingBlocks(t, n, g.all)) > 0 {
			t.Errorf("the update is incomplete: %v", err)
		}
	}
}

// The gateway never ends the CAR, whose last blocks are local.
func TestSourceGatewayOfRootsIsLeftOnceThePinIsComplete(t *testing.T) {
	g := emptyGateway(t)
	shared := g.files(t, "", 24, 256<<10)
	root := g.directory(t, slices.Insert(slices.Clone(shared), 0, g.file(t, "new", 10))...)
	g.lacks = func(r *http.Request, b blocks.Block) bool {
		if b == shared[23] {
			<-r.Context().Done()
		}
		return !asksFor(r, root)
	}
	n := g.client(t, testConfig(t))
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second) // less than the gateway may be silent
	defer cancel()
	if err := errors.Join(n.PutBlocks(ctx, shared), n.Fetch(ctx, g.pin, nil, nil, nil)); err != nil {
		t.Error(err)
	}
}

func TestSourceGatewayOfRootsObeysLimits(t *testing.T) {
	g := emptyGateway(t)
	root := g.directory(t, g.files(t, "", 100, 4096)...)
	cut := cutOnceAt(g.all[5])
	g.lacks = func(r *http.Request, b blocks.Block) bool { return !asksFor(r, root) || cut(r, b) }
	n, small := g.client(t, testConfig(t)), g.pin
	small.MaxSize = 50_000
	if err := n.Fetch(testContext(t), small, nil, nil, nil); api.CodeOf(err) != api.CodeTooLarge || n.Stats().FetchedBytes > 54_100 {
		t.Errorf("after %d bytes: %v", n.Stats().FetchedBytes, err)
	}
}

// Each retry would otherwise download all that precedes the lost block.
func TestSourceGatewayThatLacksABlockIsNotReadAgain(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	g, c := emptyGateway(t), testConfig(t)
	g.directory(t, g.files(t, "", 24, 256<<10)...)
	g.lacks = func(r *http.Request, b blocks.Block) bool {
		if b == g.all[6] && r.FormValue("format") == "car" {
			<-r.Context().Done() // a fetch that waits for this CAR does not fail in time
		}
		return b == g.all[24]
	}
	c.StallTimeout, c.StallLimit = 2*time.Second, 1
	n := g.client(t, c)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := n.PutBlocks(ctx, g.all[:24]); err != nil {
		t.Fatal(err)
	}
	if err := n.Fetch(ctx, g.pin, nil, nil, nil); api.ReasonOf(err) != api.ReasonNoProgress || ctx.Err() != nil ||
		!strings.Contains(err.Error(), "source gateway 1 answered 404") {
		t.Error(err)
	}
}

func TestSourceGatewayIsSlowerThanTheStallTimeout(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	g, c := emptyGateway(t), testConfig(t)
	root := g.directory(t, g.files(t, "", 10, 10)...)
	g.lacks = func(r *http.Request, b blocks.Block) bool {
		if b == root {
			select {
			case <-time.After(3 * c.StallTimeout):
			case <-r.Context().Done():
			}
		}
		return false
	}
	c.StallTimeout, c.StallLimit = 250*time.Millisecond, 60
	if g.requireFetch(t, g.client(t, c)); g.requests.Load() != 2 {
		t.Errorf("%d requests", g.requests.Load())
	}
}

// The limit lets a session request only one of the missing blocks.
func TestSourceGatewayResumesUnderARateLimit(t *testing.T) {
	g, c := emptyGateway(t), testConfig(t)
	root := g.directory(t, g.files(t, "", 200, 10)...)
	c.FetchRate = 1 << 20
	n := g.client(t, c)
	if err := n.PutBlocks(testContext(t), []blocks.Block{root}); err != nil {
		t.Fatal(err)
	}
	g.requireFetch(t, n)
}

// The CAR is cut because the gateway restarts. It is back after two requests for the root.
func TestSourceGatewayRestartsDuringACAR(t *testing.T) {
	for _, onlyRoots := range []bool{false, true} {
		g := emptyGateway(t)
		root := g.directory(t, g.files(t, "", 400, 4096)...)
		cut := cutOnceAt(g.all[40])
		var down, failed atomic.Int64
		g.lacks = func(r *http.Request, b blocks.Block) bool {
			if down.Load() > 0 {
				if failed.Add(1); b == root {
					down.Add(-1)
				}
				panic(http.ErrAbortHandler)
			}
			if cut(r, b) {
				down.Store(2)
				return true
			}
			return onlyRoots && !asksFor(r, root)
		}
		g.requireFetch(t, g.client(t, testConfig(t)))
		if answered := g.requests.Load() - failed.Load(); answered > 10 && !onlyRoots {
			t.Errorf("%d requests", answered)
		}
	}
}

// The gateway hangs at a block that the node has, after some new ones. Only then does another node get the rest.
func TestRereadYieldsToBitswap(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, restCount := range map[string]int{"blocks are missing": 10, "the pin is complete": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g, origin, c := emptyGateway(t), start(t, testConfig(t)), testConfig(t)
			local, rest := g.files(t, "local", 40, 8<<10), g.files(t, "rest", restCount, 10) // larger than the server's buffer
			root := g.directory(t, slices.Concat(local[:30], g.files(t, "new", 10, 10), local[30:], rest)...)
			g.lacks = func(r *http.Request, b blocks.Block) bool {
				if b == local[35] {
					if err := origin.PutBlocks(t.Context(), rest); err != nil {
						t.Error(err)
					}
					<-r.Context().Done()
				}
				return false
			}
			c.StallTimeout = time.Hour
			n := g.client(t, c)
			joinCluster(origin, n)
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second) // less than the gateway may be silent
			defer cancel()
			err := errors.Join(n.PutBlocks(ctx, append(local, root)), n.Fetch(ctx, g.pin, []peer.AddrInfo{info(origin)}, nil, nil))
			if err != nil || len(missingBlocks(t, n, g.all)) > 0 {
				t.Errorf("incomplete: %v", err)
			}
		})
	}
}

// A gateway of roots is slow to refuse a leaf, and meanwhile bitswap brings the missing directory, but not its file.
func TestRereadResumesAfterBitswap(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	g, origin, c := emptyGateway(t), start(t, testConfig(t)), testConfig(t)
	files, directory := g.files(t, "", 10, 10), g.directory(t, g.file(t, "last", 10))
	root := g.directory(t, append(files, directory)...)
	var asked atomic.Bool
	g.lacks = func(r *http.Request, b blocks.Block) bool {
		if asksFor(r, files[0]) && !asked.Swap(true) {
			if err := origin.PutBlocks(t.Context(), []blocks.Block{directory}); err != nil {
				t.Error(err)
			}
			<-r.Context().Done()
		}
		return !asksFor(r, root)
	}
	n := g.client(t, c)
	joinCluster(origin, n)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	err := errors.Join(n.PutBlocks(ctx, g.all[:11]), n.Fetch(ctx, g.pin, []peer.AddrInfo{info(origin)}, nil, nil))
	if err != nil || !asked.Load() || len(missingBlocks(t, n, g.all)) > 0 {
		t.Errorf("incomplete: %v; a leaf was requested: %t", err, asked.Load())
	}
}

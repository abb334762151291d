package node

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// lending returns a Config.Lend that reads directly from a node. It fails after limit blocks, or
// never if limit is negative.
func lending(from *Node, limit int64) (func(context.Context, peer.ID, []cid.Cid) iter.Seq2[blocks.Block, error], *atomic.Int64) {
	var given atomic.Int64
	return func(ctx context.Context, of peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		return func(yield func(blocks.Block, error) bool) {
			if of != from.ID() {
				yield(nil, errors.New("not to be asked"))
				return
			}
			var list []api.Cid
			for _, c := range wanted {
				list = append(list, api.NewCid(c))
			}
			for lent, err := range from.LentBlocks(ctx, list) {
				c, data := lent.Cid.Cid, lent.Data
				if sum, failed := c.Prefix().Sum(data); err == nil && (failed != nil || !sum.Equals(c)) {
					err = errors.New("other bytes")
				}
				if given.Load() == limit {
					err = errors.New("broke off")
				}
				var b blocks.Block
				if err == nil {
					given.Add(1)
					b, err = blocks.NewBlockWithCid(data, c)
				}
				if !yield(b, err) || err != nil {
					return
				}
			}
		}
	}, &given
}

// A pin is fetched completely from a member without a swarm connection.
func TestFetchFromMember(t *testing.T) {
	source := start(t, testConfig(t))
	root := add(t, source, random(t, 20<<20), "pin=false")
	c := testConfig(t)
	var given *atomic.Int64
	c.Lend, given = lending(source, -1)
	sink := start(t, c)
	sink.Peer([]peer.AddrInfo{{ID: source.ID()}}) // no address, so bitswap cannot connect
	if err := sink.Fetch(testContext(t), dataPin(root), []peer.AddrInfo{{ID: source.ID()}}, nil, nil); err != nil {
		t.Fatal(err)
	}
	if missing, err := sink.Check(t.Context(), dataPin(root), 0, nil); err != nil || missing.Defined() || given.Load() < 80 {
		t.Errorf("missing %s, %v; the member gave %d blocks", missing, err, given.Load())
	}
}

// A slow member is left to bitswap, and used again if bitswap stalls.
func TestFetchFromSlowMember(t *testing.T) {
	slow.Test(t)
	source := start(t, testConfig(t))
	root := add(t, source, random(t, 16<<20), "pin=false")
	c := testConfig(t)
	lend, _ := lending(source, -1)
	c.StallTimeout = 2 * time.Second
	c.Lend = func(ctx context.Context, of peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		return func(yield func(blocks.Block, error) bool) {
			for b, err := range lend(ctx, of, wanted) {
				if !backoff.Sleep(ctx, 50*time.Millisecond) || !yield(b, err) {
					return
				}
			}
		}
	}
	sink := start(t, c)
	sink.Peer([]peer.AddrInfo{{ID: source.ID()}}) // no address, so bitswap cannot connect
	if err := sink.Fetch(testContext(t), dataPin(root), []peer.AddrInfo{{ID: source.ID()}}, nil, nil); err != nil {
		t.Fatal(err)
	}
}

// Blocks that a member fails to send, or does not have, are fetched over bitswap.
func TestFetchFromFailingMember(t *testing.T) {
	t.Parallel()
	source, part := start(t, testConfig(t)), start(t, testConfig(t))
	root := add(t, source, random(t, 20<<20), "pin=false")
	top, err := source.LocalBlock(t.Context(), root)
	if err != nil {
		t.Fatal(err)
	}
	b, err := blocks.NewBlockWithCid(top, root)
	if err != nil {
		t.Fatal(err)
	}
	if err := part.PutBlocks(t.Context(), []blocks.Block{b}); err != nil {
		t.Fatal(err)
	}
	for name, lend := range map[string]func(*Config) *atomic.Int64{
		"breaks off": func(c *Config) (given *atomic.Int64) { c.Lend, given = lending(source, 30); return given },
		"has a part": func(c *Config) (given *atomic.Int64) { c.Lend, given = lending(part, -1); return given },
	} {
		c := testConfig(t)
		given := lend(&c)
		sink := start(t, c)
		sink.Peer([]peer.AddrInfo{info(source), {ID: part.ID()}})
		source.Peer([]peer.AddrInfo{info(sink)})
		holders := []peer.AddrInfo{info(source), {ID: part.ID()}}
		if err := sink.Fetch(testContext(t), dataPin(root), holders, nil, nil); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if missing, err := sink.Check(t.Context(), dataPin(root), 0, nil); err != nil || missing.Defined() || given.Load() == 0 {
			t.Errorf("%s: missing %s, %v; the member gave %d blocks", name, missing, err, given.Load())
		}
	}
}

// member is a fake holder that records its requests.
type member struct {
	blocks []blocks.Block
	// before, if set, is called before each block is sent. It may block; false ends the response.
	before func(context.Context, blocks.Block) bool

	mu       sync.Mutex
	requests [][]cid.Cid
}

func (*member) infos() []peer.AddrInfo { return []peer.AddrInfo{{ID: "member"}} }

// lendTo starts a node whose only member is m.
func (m *member) lendTo(t *testing.T, c Config) (n *Node, stop func()) {
	t.Helper()
	c.Lend, c.StallTimeout = m.lend, time.Minute
	n, stop = startStoppable(t, c)
	n.Peer(m.infos())
	return n, stop
}

func (m *member) lend(ctx context.Context, _ peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	m.mu.Lock()
	defer m.mu.Unlock()
	wanted = slices.Clone(wanted)
	m.requests = append(m.requests, wanted)
	return func(yield func(blocks.Block, error) bool) {
		for _, b := range m.blocks {
			if !slices.Contains(wanted, b.Cid()) {
				continue
			}
			if m.before != nil && !m.before(ctx, b) || !yield(b, nil) {
				return
			}
		}
	}
}

func (m *member) asked() [][]cid.Cid {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.requests)
}

// parent returns a block that links to children, in order.
func parent(t *testing.T, children ...blocks.Block) blocks.Block {
	t.Helper()
	links := make([]cid.Cid, len(children))
	for i, child := range children {
		links[i] = child.Cid()
	}
	return protobufBlock(t, links...)
}

// After a restart, an interrupted fetch requests only the missing blocks, even if GC ran in between.
func TestFetchResumesAfterRestart(t *testing.T) {
	var all, inner []blocks.Block
	for i := range 4 {
		var leaves []blocks.Block
		for j := range 25 {
			leaves = append(leaves, rawBlock(t, fmt.Append(nil, "leaf ", i, j)))
		}
		all, inner = append(all, leaves...), append(inner, parent(t, leaves...))
	}
	root := parent(t, inner...)
	all = append(append(all, inner...), root)
	pin, c, ctx := dataPin(root.Cid()), testConfig(t), testContext(t)
	c.Wanted = always(func(_ context.Context, keep func(api.Pin) bool) error { keep(pin); return nil })

	const before = 45
	var given atomic.Int64
	first := &member{blocks: all, before: func(ctx context.Context, _ blocks.Block) bool {
		if given.Add(1) <= before {
			return true
		}
		<-ctx.Done()
		return false
	}}
	sink, stop := first.lendTo(t, c)
	half, ended := make(chan struct{}), make(chan error, 1)
	reached := sync.OnceFunc(func() { close(half) })
	go func() {
		ended <- sink.Fetch(ctx, pin, first.infos(), func(count, _ uint64) {
			if count == before {
				reached()
			}
		}, nil)
	}()
	select {
	case <-half:
	case <-ctx.Done():
	}
	stop()
	if err := <-ended; err == nil || ctx.Err() != nil {
		t.Fatalf("the first fetch was not stopped on its way: %v", err)
	}

	second := &member{blocks: all}
	again, stop := second.lendTo(t, c)
	defer stop()
	if err := again.GC(ctx, nil); err != nil {
		t.Fatal(err)
	}
	var total uint64
	if err := again.Fetch(ctx, pin, second.infos(), func(count, _ uint64) { total = count }, nil); err != nil {
		t.Fatal(err)
	}
	if requested := slices.Concat(second.asked()...); len(requested) != len(all)-before || total != uint64(len(all)) {
		t.Errorf("with %d blocks of %d it asked for %d more, and counts %d", before, len(all), len(requested), total)
	}
	if missing := missingBlocks(t, again, all); len(missing) > 0 {
		t.Errorf("%d blocks are missing", len(missing))
	}
}

// The prefetcher reaches the packs through Kubo's wrappers: a pack stays open between blocks and is
// closed when the reader stops.
func TestLentBlocksKeepsPackOpen(t *testing.T) {
	c := testConfig(t)
	source := start(t, c)
	var wanted []api.Cid
	root := add(t, source, random(t, 2<<20), "pin=false")
	err := source.Below(t.Context(), func(yield func(api.Pin, error) bool) { yield(dataPin(root), nil) }, func(_, below cid.Cid) bool {
		wanted = append(wanted, api.NewCid(below))
		return true
	})
	if err != nil || len(wanted) < 2 {
		t.Fatalf("%d blocks, %v", len(wanted), err)
	}
	during := 0
	for _, err := range source.LentBlocks(t.Context(), wanted) {
		if err != nil {
			t.Fatal(err)
		}
		during = openPacks(t, c.Dir)
		break
	}
	if after := openPacks(t, c.Dir); during <= after || after > 2 { // the active pack has two descriptors
		t.Errorf("packs are open %d times while it lends, and %d times afterwards", during, after)
	}
}

func openPacks(t *testing.T, dir string) (open int) {
	files, err := filepath.Glob("/proc/self/fd/*")
	if err != nil || len(files) == 0 {
		t.Skipf("this system does not list open files: %v", err)
	}
	for _, file := range files {
		if to, _ := os.Readlink(file); strings.HasPrefix(to, dir) && strings.HasSuffix(to, ".car") {
			open++
		}
	}
	return open
}

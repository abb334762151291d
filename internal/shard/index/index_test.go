package index

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/shard/manifest"
)

// world is the pinset and the other peers.
type world struct {
	*testing.T
	fs        vfs.FS
	pins      []api.Pin
	manifests map[cid.Cid]blocks.Block
	down      peer.ID
}

func newWorld(t *testing.T) *world {
	return &world{T: t, fs: vfs.NewMem(), manifests: map[cid.Cid]blocks.Block{}}
}

func (w *world) where(match func(api.Pin) bool) iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		for _, pin := range w.pins {
			if match(pin) && !yield(pin, nil) {
				return
			}
		}
	}
}

func (w *world) Get(c cid.Cid) (api.Pin, bool, error) {
	for pin := range w.where(func(p api.Pin) bool { return p.Cid.Cid == c }) {
		return pin, true, nil
	}
	return api.Pin{}, false, nil
}

func (w *world) Shards(layout string) iter.Seq2[api.Pin, error] {
	return w.where(func(p api.Pin) bool { return p.ShardOf == layout })
}

func (w *world) ShardedPins() iter.Seq2[api.Pin, error] {
	return w.where(func(p api.Pin) bool { return p.Sharding != nil })
}

func (w *world) ShardLayouts() iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for shard := range w.where(api.Pin.IsShard) {
			if !yield(shard.ShardOf, nil) {
				return
			}
		}
	}
}

func (w *world) Available() []peer.ID { return []peer.ID{"a", "b"} }

func (w *world) Changed() <-chan struct{} { return nil }

func (w *world) FromHolders(ctx context.Context, c cid.Cid, holders []peer.ID) (blocks.Block, error) {
	return w.Find(ctx, c, holders)
}

func (w *world) Find(_ context.Context, c cid.Cid, holders []peer.ID) (blocks.Block, error) {
	if holders[0] == w.down {
		return nil, errors.New("down")
	}
	return w.manifests[c], nil
}

func (w *world) must(err error) {
	if w.Helper(); err != nil {
		w.Fatal(err)
	}
}

func id(content string) cid.Cid { return blocks.NewBlock([]byte(content)).Cid() }

func (w *world) pin(layout string, state api.ShardingState, on peer.ID) {
	w.pins = append(w.pins, api.Pin{Allocations: []peer.ID{on}, Sharding: &api.Sharding{State: state, Layout: layout}})
}

func (w *world) shard(layout string, on peer.ID, contents ...string) cid.Cid {
	m := manifest.Manifest{Layout: layout, ID: string(on)}
	for _, content := range contents {
		m.Blocks = append(m.Blocks, manifest.Entry{Hash: id(content).Hash(), Size: uint32(len(content))})
	}
	b, err := m.Encode()
	w.must(err)
	w.manifests[b.Cid()] = b
	w.pins = append(w.pins, api.Pin{Cid: api.NewCid(b.Cid()), ShardOf: layout, Allocations: []peer.ID{on}})
	return b.Cid()
}

func (w *world) start() *Index {
	x := New(Deps{Self: "self", Pinset: w, Peers: func() Peers { return w }, FS: w.fs, Dir: "index", Logger: slog.New(slog.DiscardHandler),
		Serves:     func(context.Context, cid.Cid) bool { return false },
		LocalBlock: func(context.Context, cid.Cid) ([]byte, error) { return nil, errors.New("missing") }})
	w.Cleanup(func() { w.must(x.Close()) })
	return x
}

func (w *world) round(x *Index, stored bool) {
	w.Helper()
	_, err := x.round(w.Context(), stored)
	w.must(err)
}

func (w *world) wantHolders(x *Index, content string, want ...peer.ID) {
	w.Helper()
	_, found := x.Size(id(content))
	if got := x.Holders(id(content)); !slices.Equal(got, want) || found != (len(want) > 0) {
		w.Errorf("%q: found %v, on %q, want %q", content, found, got, want)
	}
}

func TestLoad(t *testing.T) {
	w := newWorld(t)
	x, loaded := w.start(), 0
	unreadable := w.shard("l", "a", "one", "both")
	w.shard("l", "b", "three", "both")
	w.shard("l2", "c", "other")
	if _, _, err := x.SizeIn("l", id("one")); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("before Load: %v", err)
	}
	w.down = "a"
	if err := x.Load(t.Context(), "l", nil); api.CodeOf(err) != api.CodeUnavailable || !strings.Contains(err.Error(), unreadable.String()) {
		t.Errorf("with a holder down: %v", err)
	}
	w.wantHolders(x, "both", "b")
	w.down = "b"
	if w.must(x.Load(t.Context(), "l", func() { loaded++ })); loaded != 1 {
		t.Errorf("the second Load read %d manifests", loaded)
	}
	var loads sync.WaitGroup
	for range 4 {
		loads.Go(func() { w.must(x.Load(t.Context(), "l2", nil)) })
	}
	loads.Wait()
	for content, want := range map[string]int{"one": 3, "three": 5, "other": 0} {
		if size, found, err := x.SizeIn("l", cid.NewCidV1(cid.Raw, id(content).Hash())); size != want || found != (want > 0) || err != nil {
			t.Errorf("SizeIn(%q) = %d, %v, %v", content, size, found, err)
		}
	}
	w.pins[1].Allocations = []peer.ID{"moved"}
	w.wantHolders(x, "both", "a", "moved")
	w.pins = w.pins[1:]
	w.must(x.Load(t.Context(), "l", nil))
	w.wantHolders(x, "one")
	w.wantHolders(x, "both", "moved")
}

func TestRoundsFollowThePinset(t *testing.T) {
	w := newWorld(t)
	x := w.start()
	wantNoFiles := func() {
		if w.round(x, false); x.store.Load() != nil {
			t.Error("the database is open")
		}
		if _, err := w.fs.Stat("index"); err == nil {
			t.Error("the directory exists")
		}
	}
	wantNoFiles()
	w.pin("done", api.ShardsStored, "self")
	w.pin("building", api.ShardsBuilding, "self")
	w.pin("foreign", api.ShardsStored, "a")
	for _, layout := range []string{"done", "building", "foreign"} {
		w.shard(layout, peer.ID(layout), "x")
	}
	w.round(x, false)
	w.wantHolders(x, "x", "done")
	w.must(x.Load(t.Context(), "building", nil))
	w.must(x.Close())
	x, w.down = w.start(), "done"
	w.round(x, true)
	w.wantHolders(x, "x", "building", "done")
	w.pins = w.pins[1:]
	w.round(x, false)
	w.wantHolders(x, "x", "building")
	w.pins = w.pins[1:]
	wantNoFiles()
}

func TestDamageRebuilds(t *testing.T) {
	w := newWorld(t)
	x := w.start()
	w.pin("l", api.ShardsStored, "self")
	w.shard("l", "a", "x")
	w.round(x, false)
	w.must(x.store.Load().db.Set([]byte(prefixBlock+string(id("x").Hash())+"l\x00junk"), nil, pebble.NoSync))
	if _, _, err := x.SizeIn("l", id("x")); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("a malformed entry: %v", err)
	}
	w.round(x, false)
	w.wantHolders(x, "x", "a")

	w.must(x.Close())
	names, err := w.fs.List("index")
	w.must(err)
	for _, name := range names {
		f, err := w.fs.Create("index/"+name, vfs.WriteCategoryUnspecified)
		w.must(err)
		_, err = f.Write([]byte(strings.Repeat("junk", 20)))
		w.must(errors.Join(err, f.Close()))
	}
	x = w.start()
	w.round(x, true)
	w.wantHolders(x, "x", "a")
}

func TestShardsThatAreImportedAfterTheirPin(t *testing.T) {
	w := newWorld(t)
	x := w.start()
	w.pin("l", api.ShardsStored, "self")
	w.pins[0].Sharding.Shards = 2
	for _, holder := range []peer.ID{"a", "b"} {
		w.shard("l", holder, string(holder))
		w.round(x, false)
		w.wantHolders(x, string(holder), holder)
	}
}

func TestNextLayoutIsLoadedOnceComplete(t *testing.T) {
	w := newWorld(t)
	x := w.start()
	w.pin("old", api.ShardsStored, "self")
	w.shard("old", "a", "x")
	w.shard("new", "b", "x")
	w.pins[0].Sharding.Next = &api.NextLayout{Layout: "new"}
	w.round(x, false)
	w.wantHolders(x, "x", "a")
	w.pins[0].Sharding.Next.Shards = 1
	for range 2 {
		w.round(x, false)
		w.wantHolders(x, "x", "a", "b")
	}
}

func TestLocateAsksOnlyHoldersOfCodedPins(t *testing.T) {
	w := newWorld(t)
	w.pin("plain", api.ShardsStored, "a")
	w.pin("other", api.ShardsStored, "b")
	for code, want := range map[api.Erasure][]peer.ID{"": nil, "2+1": {"b"}} {
		w.pins[1].Sharding.Erasure = code
		x, asked := w.start(), []peer.ID(nil)
		x.deps.CodedOn = func(_ context.Context, id peer.ID, _ []api.Cid) ([]api.Cid, error) {
			asked = append(asked, id)
			return nil, api.Errorf(api.CodeUnsupported, "an older peer")
		}
		if got := x.Locate(t.Context(), []cid.Cid{id("x")}, nil); got != nil || !slices.Equal(asked, want) {
			t.Errorf("with code %q: got %v from %q", code, got, asked)
		}
	}
}

func TestInStripesAsksAboutEveryBlock(t *testing.T) {
	w := newWorld(t)
	w.pin("coded", api.ShardsStored, "b")
	w.pins[0].Sharding.Erasure = "2+1"
	x := w.start()
	x.deps.CodedOn = func(_ context.Context, _ peer.ID, wanted []api.Cid) ([]api.Cid, error) {
		if len(wanted) <= maxAsked && slices.Contains(wanted, api.NewCid(id("x"))) {
			return []api.Cid{api.NewCid(id("shard"))}, nil
		}
		return nil, nil
	}
	others := slices.Repeat([]cid.Cid{id("y")}, maxAsked)
	if x.InStripes(t.Context(), others) {
		t.Error("a block that no peer has indexed is in stripes")
	}
	if !x.InStripes(t.Context(), append(others, id("x"))) {
		t.Error("the block in the second request was not found")
	}
}

// Three indexes must add less than a tenth to blocks of 4 KiB.
func TestSizeOnDisk(t *testing.T) {
	const shards, each = 12, 1500
	w, layout := newWorld(t), id("layout").String()[:32]
	x := w.start()
	for shard := range shards {
		var contents []string
		for i := range each {
			contents = append(contents, fmt.Sprint(shard, i))
		}
		w.shard(layout, "a", contents...)
	}
	w.must(errors.Join(x.Load(t.Context(), layout, nil), x.Close()))
	names, err := w.fs.List("index")
	w.must(err)
	size := int64(0)
	for _, name := range names {
		info, err := w.fs.Stat("index/" + name)
		w.must(err)
		size += info.Size()
	}
	size /= shards * each
	if t.Log(size, "bytes per block"); size < 64 || size > 120 {
		t.Error("want 64 to 120")
	}
}

package announce

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/dag/walker"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/dagbuild"
	"github.com/holdfast-ipfs/holdfast/internal/shard/manifest"
	"github.com/holdfast-ipfs/holdfast/internal/shard/stripe"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// fileTree is a Store and a Shards that fails the test if a leaf is read.
type fileTree struct {
	*ds.MapDatastore
	t      *testing.T
	root   cid.Cid
	leaves map[ds.Key]bool
	down   atomic.Bool
}

func emptyTree(t *testing.T) *fileTree {
	return &fileTree{MapDatastore: ds.NewMapDatastore(), t: t, leaves: map[ds.Key]bool{}}
}

// newFileTree has a HAMT with more than a page of small files, a deep file, a link and an empty directory.
func newFileTree(t *testing.T, version int) *fileTree {
	tree := emptyTree(t)
	format, err := dagbuild.NewFormat(api.AddParams{CidVersion: version, RawLeaves: version == 1, Chunker: "size-4",
		Unixfs: api.UnixfsParams{FileLinks: 3, DirectoryLinks: 10}})
	if err != nil {
		t.Fatal(err)
	}
	b, stat, count := dagbuild.Builder{Format: &format, Put: tree.put}, dagbuild.Stat{}, 0
	entry := func(link dagbuild.Link, err error) dagbuild.Entry {
		if count++; err != nil {
			t.Fatal(err)
		}
		return dagbuild.Entry{Name: fmt.Sprint(count), Link: link}
	}
	var small []dagbuild.Entry
	for i := range entityPage + 1 {
		small = append(small, entry(b.File(strings.NewReader(fmt.Sprint(i)), stat)))
	}
	tree.root = entry(b.Directory([]dagbuild.Entry{entry(b.Directory(small, stat)), entry(b.Directory(nil, stat)), entry(b.Symlink("1", stat)),
		entry(b.File(strings.NewReader("1000 is a file and also the first chunk of this one"), stat))}, stat)).Cid
	return tree
}

func (f *fileTree) put(c cid.Cid, data []byte) error {
	f.leaves[blockrepo.Key(c)] = c.Type() == cid.Raw || dag.IsDataOnly(data, len(data))
	return f.Put(f.t.Context(), blockrepo.Key(c), data)
}

func (f *fileTree) IsLeaf(_ context.Context, key ds.Key) bool { return f.leaves[key] }

func (f *fileTree) Get(ctx context.Context, key ds.Key) ([]byte, error) {
	if f.leaves[key] {
		f.t.Errorf("the leaf %s was read", key)
	}
	return f.MapDatastore.Get(ctx, key)
}

func (f *fileTree) Size(c cid.Cid) (int, bool) {
	size, err := f.GetSize(f.t.Context(), blockrepo.Key(c))
	return size, err == nil
}

func (f *fileTree) Block(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if f.down.Load() {
		return nil, errors.New("the holders are down")
	}
	data, err := f.Get(ctx, blockrepo.Key(c))
	return blocks.NewBlock(data), err
}

// expect compares multihashes with those that Kubo announces below the root.
func (f *fileTree) expect(got map[string]bool) {
	f.t.Helper()
	want := map[string]bool{}
	err := walker.WalkEntityRoots(f.t.Context(), f.root, walker.NodeFetcherFromBlockstore(blockstore.NewBlockstore(f.MapDatastore)),
		func(c cid.Cid) bool { want[dag.Key(c)] = true; return true })
	if delete(want, dag.Key(f.root)); err != nil || len(want) < entityPage || !maps.Equal(got, want) {
		f.t.Errorf("%d entities, but Kubo has %d: %v", len(got), len(want), err)
	}
}

func (f *fileTree) asShards() *Entities {
	return &Entities{Shards: f, Sharded: func(c cid.Cid) bool { return c == f.root }}
}

func entitiesInCycle(t *testing.T, e *Entities, store Store, root cid.Cid, recursive bool) map[string]bool {
	listed := map[string]bool{}
	for c, err := range e.OfPins(store, func(context.Context) iter.Seq2[blockrepo.IndexedPin, error] {
		return func(yield func(blockrepo.IndexedPin, error) bool) {
			yield(blockrepo.IndexedPin{Cid: root, Recursive: recursive}, nil)
		}
	})(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		listed[dag.Key(c)] = true
	}
	return listed
}

func TestEntitiesAreThoseOfKubo(t *testing.T) {
	for version := range 2 {
		tree := newFileTree(t, version)
		tree.expect(entitiesInCycle(t, &Entities{}, tree, tree.root, true))
		tree.expect(entitiesInCycle(t, tree.asShards(), emptyTree(t), tree.root, false))
		if listed := entitiesInCycle(t, &Entities{}, tree, tree.root, false); len(listed) > 0 {
			t.Errorf("a direct pin has %d entities", len(listed))
		}
	}
}

func TestShardsHaveNoEntities(t *testing.T) {
	tree := newFileTree(t, 1)
	shard, err := manifest.Manifest{Blocks: []manifest.Entry{{Hash: tree.root.Hash()}}}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	head, err := stripe.Head{Erasure: "2+1", Manifests: []cid.Cid{shard.Cid(), shard.Cid(), shard.Cid()}}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	for _, root := range []blocks.Block{shard, head} {
		if err := tree.put(root.Cid(), root.RawData()); err != nil || len(entitiesInCycle(t, &Entities{}, tree, root.Cid(), true)) > 0 {
			t.Errorf("%s has entities: %v", root.Cid(), err)
		}
	}
}

// runEntities returns a function that lets time pass, and returns what was announced meanwhile.
func runEntities(t *testing.T, e *Entities, store Store, recursive bool, full *atomic.Bool) func(time.Duration) map[string]bool {
	var mu sync.Mutex
	announced := map[string]bool{}
	go e.Run(t.Context(), Outlet{Store: store, Logger: slog.New(slog.DiscardHandler),
		Recursive: func(context.Context, cid.Cid) (bool, error) { return recursive, nil },
		HasRoom:   func(context.Context) bool { return !full.Load() },
		Provide: func(_ bool, keys ...multihash.Multihash) error {
			mu.Lock()
			defer mu.Unlock()
			for _, key := range keys[:min(len(keys), entityPage)] {
				announced[string(key)] = true
			}
			return nil
		}})
	return func(d time.Duration) map[string]bool {
		<-time.After(d)
		mu.Lock()
		defer mu.Unlock()
		defer clear(announced)
		return maps.Clone(announced)
	}
}

func TestNewEntitiesWaitForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tree, e, full := newFileTree(t, 1), &Entities{}, new(atomic.Bool)
		full.Store(true)
		during := runEntities(t, e, tree, true, full)
		if e.Add(tree.root); len(during(time.Minute)) > 0 {
			t.Error("a full queue got more keys")
		}
		full.Store(false)
		tree.expect(during(time.Second))
	})
}

func TestUnreadShardsAreRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tree := newFileTree(t, 0)
		e, local := tree.asShards(), emptyTree(t)
		tree.down.Store(true)
		during := runEntities(t, e, local, false, new(atomic.Bool))
		if len(entitiesInCycle(t, e, local, tree.root, false))+len(during(time.Hour)) > 0 {
			t.Error("unreadable blocks were announced")
		}
		tree.down.Store(false)
		tree.expect(during(time.Hour))
		if len(during(24*time.Hour)) > 0 {
			t.Error("the retries continue after a success")
		}
	})
}

package mark

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// blockOf returns a dag-pb block with data and links.
func blockOf(t testing.TB, data string, links ...cid.Cid) blocks.Block {
	t.Helper()
	var all []byte
	for _, c := range links {
		all = append(append(all, 0x12, byte(2+c.ByteLen()), 0x0a, byte(c.ByteLen())), c.Bytes()...)
	}
	if data != "" {
		all = append(append(all, 0x0a, byte(len(data))), data...)
	}
	return coded(t, cid.DagProtobuf, all)
}

func coded(t testing.TB, codec uint64, data []byte) blocks.Block {
	t.Helper()
	c, err := cid.V1Builder{Codec: codec, MhType: multihash.SHA2_256}.Sum(data)
	if err != nil {
		t.Fatal(err)
	}
	b, err := blocks.NewBlockWithCid(data, c)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// store holds blocks and counts their reads.
type store struct {
	has   map[cid.Cid]blocks.Block
	fails map[cid.Cid]error
	heads bool // IsLeaf is supported
	reads chan cid.Cid

	awaited sync.Map
}

func storeOf(all ...blocks.Block) *store {
	s := &store{has: map[cid.Cid]blocks.Block{}, fails: map[cid.Cid]error{}, reads: make(chan cid.Cid, 1<<12)}
	for _, b := range all {
		s.has[b.Cid()] = b
	}
	return s
}

func (s *store) Read(_ context.Context, c cid.Cid) (blocks.Block, error) {
	s.reads <- c
	if err := s.fails[c]; err != nil {
		return nil, err
	}
	if b, ok := s.has[c]; ok {
		return b, nil
	}
	return nil, ds.ErrNotFound
}

func (s *store) IsLeaf(_ context.Context, c cid.Cid) bool {
	b, ok := s.has[c]
	return s.heads && ok && dag.IsLeaf(b)
}

func (s *store) Await(c cid.Cid) { s.awaited.Store(c, true) }

func (s *store) Take() (arrived []cid.Cid) {
	for c := range s.has {
		if _, ok := s.awaited.LoadAndDelete(c); ok {
			arrived = append(arrived, cid.NewCidV1(cid.Raw, c.Hash()))
		}
	}
	return arrived
}

func scratchOf(limit int) *Scratch { return scratchOn(vfs.NewMem(), limit) }

func scratchOn(fs vfs.FS, limit int) *Scratch {
	return &Scratch{FS: fs, Dir: "/marks", Limit: limit, Free: func() uint64 { return math.MaxUint64 }, Logger: slog.New(slog.DiscardHandler)}
}

// keeps reports whether m or its base has marked c.
func keeps(t testing.TB, m *Set, c cid.Cid) bool {
	has, err := m.Has(c)
	if err != nil {
		t.Fatal(err)
	}
	return has || m.base != nil && keeps(t, m.base, c)
}

func from(roots ...Root) func(func(Root) bool) error {
	return func(add func(Root) bool) error {
		for _, r := range roots {
			add(r)
		}
		return nil
	}
}

// Marking fails if the reachable blocks cannot all be determined. (INV-PINNED)
func TestStopsAtErrors(t *testing.T) {
	leaf := blockOf(t, "leaf")
	top := blockOf(t, "", leaf.Cid())
	undecodable := coded(t, cid.DagProtobuf, []byte("nonsense"))
	boom := errors.New("boom")
	unknown := cid.NewCidV1(0x90, top.Cid().Hash())
	for _, test := range []struct {
		name  string
		begin Root
		read  error // of top
		fails bool
		keeps []cid.Cid
	}{
		{"whole", Root{Cid: top.Cid(), Complete: true}, nil, false, []cid.Cid{top.Cid(), leaf.Cid()}},
		{"a pin's block is missing", Root{Cid: top.Cid(), Complete: true}, ds.ErrNotFound, true, nil},
		{"a block that is still to be fetched is missing", Root{Cid: top.Cid()}, ds.ErrNotFound, false, []cid.Cid{top.Cid()}},
		{"damaged", Root{Cid: top.Cid()}, &blockrepo.CorruptError{Cid: top.Cid(), Online: true}, true, nil},
		{"cannot be read", Root{Cid: top.Cid()}, boom, true, nil},
		{"cannot be decoded", Root{Cid: undecodable.Cid(), Complete: true}, nil, false, []cid.Cid{undecodable.Cid()}},
		{"codec is not known", Root{Cid: unknown}, nil, true, nil},
		{"codec is not known, and a pin needs it", Root{Cid: unknown, Complete: true}, nil, true, nil},
		{"codec is not known, and only the cluster wants it", Root{Cid: unknown, Wanted: true}, nil, false, []cid.Cid{top.Cid()}},
	} {
		has := storeOf(leaf, top, undecodable)
		has.fails[top.Cid()] = test.read
		m := scratchOf(0).New(has, nil, has)
		err := m.Run(t.Context(), from(test.begin))
		if test.fails != (err != nil) {
			t.Errorf("%s: %v", test.name, err)
		}
		for _, c := range test.keeps {
			if !keeps(t, m, c) {
				t.Errorf("%s: %s is not kept", test.name, c)
			}
		}
	}
	if err := scratchOf(0).New(storeOf(), nil, nil).Run(t.Context(), func(func(Root) bool) error { return boom }); !errors.Is(err, boom) {
		t.Errorf("pins that cannot be listed: %v", err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := scratchOf(0).New(storeOf(), nil, nil).Run(ended, from()); !errors.Is(err, context.Canceled) {
		t.Errorf("an ended context: %v", err)
	}
}

// Repeated runs mark exactly what is reachable from all roots, and read no block twice.
// (INV-PINNED)
func TestMoreRoots(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 1))
		var all []blocks.Block
		below := map[cid.Cid]map[cid.Cid]bool{}
		for i := range 60 {
			var links []cid.Cid
			reach := map[cid.Cid]bool{}
			for range r.IntN(4) {
				if i == 0 {
					break
				}
				link := all[r.IntN(len(all))].Cid()
				links, reach[link] = append(links, link), true
				for c := range below[link] {
					reach[c] = true
				}
			}
			b := blockOf(t, fmt.Sprint(seed, i), links...)
			all, below[b.Cid()] = append(all, b), reach
		}
		has := storeOf(all...)
		has.heads = seed%2 == 0
		strict, want := scratchOf(int(seed%5)*3).New(has, nil, has), map[cid.Cid]bool{}
		loose := strict
		for round := range 4 {
			if round == 3 {
				loose = strict.dir.New(has, strict, has)
			}
			var roots []Root
			for range 1 + r.IntN(5) {
				c := all[r.IntN(len(all))].Cid()
				roots, want[c] = append(roots, Root{Cid: c, Complete: round < 3}), true
				for c := range below[c] {
					want[c] = true
				}
			}
			if err := loose.Run(t.Context(), from(roots...)); err != nil {
				t.Fatal(err)
			}
		}
		for _, b := range all {
			if keeps(t, loose, b.Cid()) != want[b.Cid()] {
				t.Errorf("seed %d: block %s is kept: %v", seed, b.Cid(), !want[b.Cid()])
			}
		}
		close(has.reads)
		reads := map[cid.Cid]int{}
		for c := range has.reads {
			if reads[c]++; reads[c] > 1 || has.heads && dag.IsLeaf(has.has[c]) {
				t.Errorf("seed %d: block %s was read in vain", seed, c)
			}
		}
	}
}

// A run follows the blocks that have arrived since an earlier one missed them.
func TestMissingBlockArrives(t *testing.T) {
	leaf := blockOf(t, "leaf")
	inner := blockOf(t, "", leaf.Cid())
	top := blockOf(t, "", inner.Cid())
	has := storeOf(leaf, top)
	first := scratchOf(0).New(has, nil, has)
	if err := first.Run(t.Context(), from(Root{Cid: top.Cid()})); err != nil || keeps(t, first, leaf.Cid()) || !keeps(t, first, inner.Cid()) {
		t.Errorf("below a hole something is kept, or the hole is not: %v", err)
	}
	has.has[inner.Cid()] = inner
	if err := first.Run(t.Context(), from()); err != nil || !keeps(t, first, leaf.Cid()) {
		t.Errorf("what came is not looked at: %v", err)
	}
}

// A DAG with 2^40 paths needs one visit per block.
func TestManyPaths(t *testing.T) {
	leaf := blockOf(t, "leaf")
	all := []blocks.Block{leaf}
	for i := range 40 {
		last := all[len(all)-1].Cid()
		all = append(all, blockOf(t, fmt.Sprint(i), last, leaf.Cid(), last))
	}
	has := storeOf(all...)
	m := scratchOf(0).New(has, nil, has)
	if err := m.Run(t.Context(), from(Root{Cid: all[40].Cid(), Complete: true})); err != nil || len(has.reads) != len(all) {
		t.Errorf("%d blocks were read %d times, %v", len(all), len(has.reads), err)
	}
}

// A pin of a few blocks can have millions of links that never arrive.
func TestMissingLinksAreNotRemembered(t *testing.T) {
	old := blockOf(t, "old")
	late := blockOf(t, "late", old.Cid())
	links := []cid.Cid{late.Cid()}
	for i := range 500 {
		links = append(links, blockOf(t, fmt.Sprint(i)).Cid())
	}
	root := blockOf(t, "", links...)
	s := storeOf(root, old)
	feed := func(add func(Root) bool) error {
		add(Root{Cid: root.Cid(), Wanted: true})
		return nil
	}
	first := scratchOf(100).New(s, nil, s)
	if err := first.Run(t.Context(), feed); err != nil || len(first.visits.recent) > 100 {
		t.Errorf("%d blocks are in memory: %v", len(first.visits.recent), err)
	}
	s.has[late.Cid()] = late
	before := len(s.reads)
	if err := first.Run(t.Context(), feed); err != nil || !keeps(t, first, old.Cid()) {
		t.Errorf("the link of a block that arrived later is not marked: %v", err)
	}
	if reads := len(s.reads) - before; reads != 2 {
		t.Errorf("%d reads for one arrival and its link", reads)
	}
}

// failsOnce is a file whose first read fails.
type failsOnce struct {
	vfs.File
	failed bool
}

func (f *failsOnce) ReadAt(into []byte, offset int64) (int, error) {
	if !f.failed {
		f.failed = true
		return 0, errors.New("the disk fails")
	}
	return f.File.ReadAt(into, offset)
}

// After a read error, a block that nothing awaited is visited. A later root must still find it marked. (INV-KEPT)
func TestNeedlessVisitMarksItsBlock(t *testing.T) {
	top := blockOf(t, "", blockOf(t, "leaf").Cid())
	has := storeOf(top)
	m := scratchOf(0).New(has, nil, has)
	var missing []Root
	for i := range 100 {
		missing = append(missing, Root{Cid: blockOf(t, fmt.Sprint(i)).Cid()})
	}
	if err := errors.Join(m.Run(t.Context(), from(missing...)), m.spill(t.Context())); err != nil {
		t.Fatal(err)
	}
	visits := m.visits.runs[0]
	file := &failsOnce{File: visits.file}
	visits.file, visits.filter = file, nil
	has.Await(top.Cid()) // as by a false positive
	if err := errors.Join(m.Run(t.Context(), from()), m.Run(t.Context(), from(Root{Cid: top.Cid()}))); err != nil || !file.failed {
		t.Fatal(err, file.failed)
	}
	if !keeps(t, m, top.Cid()) {
		t.Error("the root is not marked")
	}
}

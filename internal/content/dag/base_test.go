package dag

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// memStore is an in-memory block store that counts reads.
type memStore struct {
	blocks map[cid.Cid]blocks.Block
	reads  int
}

func (s *memStore) put(n ipld.Node) cid.Cid {
	s.blocks[n.Cid()] = n
	return n.Cid()
}

func (s *memStore) read(c cid.Cid) (blocks.Block, error) {
	s.reads++
	b, ok := s.blocks[c]
	if !ok {
		return nil, fmt.Errorf("block %s is missing", c)
	}
	return b, nil
}

// walk runs w to its end and returns the visited CIDs.
func (s *memStore) walk(t *testing.T, w *Walk) (visited []cid.Cid) {
	t.Helper()
	for c, more := w.Next(); more; c, more = w.Next() {
		s.reads++
		visited = append(visited, c)
		if err := w.Visit(s.blocks[c]); err != nil {
			t.Fatal(err)
		}
	}
	return visited
}

func (s *memStore) count(t *testing.T, root cid.Cid) (count, bytes uint64) {
	t.Helper()
	w, err := NewWalk(root, -1)
	if err != nil {
		t.Fatal(err)
	}
	s.walk(t, w)
	return w.Progress()
}

// dirTree is a mutable tree: a file with one raw leaf, or a directory.
type dirTree struct {
	text    string
	entries []*dirTree
}

func (f *dirTree) write(t *testing.T, s *memStore) ipld.Node {
	t.Helper()
	if len(f.entries) == 0 && f.text != "" {
		n := merkledag.NewRawNode([]byte(f.text))
		s.put(n)
		return n
	}
	n := merkledag.NodeWithData([]byte(f.text))
	if err := n.SetCidBuilder(merkledag.V1CidPrefix()); err != nil {
		t.Fatal(err)
	}
	for _, e := range f.entries {
		if err := n.AddNodeLink("", e.write(t, s)); err != nil {
			t.Fatal(err)
		}
	}
	s.put(n)
	return n
}

// grow returns a tree whose leaves are all distinct.
func grow(depth, width int, next *int) *dirTree {
	if depth == 0 {
		*next++
		return &dirTree{text: fmt.Sprint("leaf ", *next)}
	}
	f := &dirTree{}
	for range width {
		f.entries = append(f.entries, grow(depth-1, width, next))
	}
	return f
}

// change makes one random change to the tree.
func (f *dirTree) change(r *rand.Rand, next *int) {
	at := r.IntN(len(f.entries))
	if down := f.entries[at]; len(down.entries) > 0 && r.IntN(4) > 0 {
		down.change(r, next)
		return
	}
	depth := 0
	for e := f.entries[at]; len(e.entries) > 0; e = e.entries[0] {
		depth++
	}
	switch r.IntN(4) {
	case 0:
		f.entries = slices.Insert(f.entries, at, grow(depth, 3, next))
	case 1:
		f.entries[at] = grow(depth, 3, next)
	case 2:
		if len(f.entries) > 1 {
			f.entries = slices.Delete(f.entries, at, at+1)
		}
	default: // moved
		other := r.IntN(len(f.entries))
		f.entries[at], f.entries[other] = f.entries[other], f.entries[at]
	}
}

// After any change, a walk with a base visits every new block, gives the totals of a full walk, and
// reads a bounded amount.
func TestFormer(t *testing.T) {
	seeds := uint64(20)
	if slow.Enabled() {
		seeds = 100
	}
	for seed := range seeds {
		r := rand.New(rand.NewPCG(seed, 0))
		s, next := &memStore{blocks: map[cid.Cid]blocks.Block{}}, 0
		tree := grow(4, 6, &next)
		before := tree.write(t, s).Cid()
		inBase := map[cid.Cid]bool{}
		for c := range s.blocks {
			inBase[c] = true
		}
		hadBlocks, hadBytes := s.count(t, before)
		for range 1 + r.IntN(3) {
			tree.change(r, &next)
		}
		after := tree.write(t, s).Cid()
		wantBlocks, wantBytes := s.count(t, after)
		whole, err := NewWalk(after, -1)
		if err != nil {
			t.Fatal(err)
		}
		all := s.walk(t, whole)

		s.reads = 0
		w, err := NewWalk(after, -1)
		if err != nil {
			t.Fatal(err)
		}
		former := NewBase(before, s.read)
		w.SetBase(former)
		visited := map[cid.Cid]bool{}
		for _, c := range s.walk(t, w) {
			visited[c] = true
		}
		for _, c := range all {
			if !inBase[c] && !visited[c] {
				t.Fatalf("seed %d: %s is new, and was not looked at", seed, c)
			}
		}
		blocks, bytes := w.Progress()
		removed, err := former.Removed()
		if err != nil {
			t.Fatal(err)
		}
		if removed != nil {
			s.walk(t, removed)
			goneBlocks, goneBytes := removed.Progress()
			blocks, bytes = hadBlocks+blocks-goneBlocks, hadBytes+bytes-goneBytes
		}
		if after != before && (blocks != wantBlocks || bytes != wantBytes) {
			t.Errorf("seed %d: counts %d blocks and %d bytes; they are %d and %d", seed, blocks, bytes, wantBlocks, wantBytes)
		}
		if s.reads > 2*len(all) {
			t.Errorf("seed %d: %d reads for %d blocks", seed, s.reads, len(all))
		}
	}
}

// Changing one leaf of a large tree costs only the path to it.
func TestBaseCost(t *testing.T) {
	s, next := &memStore{blocks: map[cid.Cid]blocks.Block{}}, 0
	tree := grow(4, 12, &next)
	before := tree.write(t, s).Cid()
	tree.entries = slices.Insert(tree.entries, 3, grow(0, 0, &next)) // an insertion shifts the siblings
	tree.entries[8].entries[5].entries[11].entries[0] = grow(0, 0, &next)
	after := tree.write(t, s).Cid()
	w, err := NewWalk(after, -1)
	if err != nil {
		t.Fatal(err)
	}
	former := NewBase(before, s.read)
	w.SetBase(former)
	s.walk(t, w)
	if removed, err := former.Removed(); err != nil {
		t.Fatal(err)
	} else if s.walk(t, removed); s.reads > 50 {
		t.Errorf("%d reads", s.reads)
	}
}

// An unreadable base block causes nothing to be skipped.
func TestBaseMissing(t *testing.T) {
	s, next := &memStore{blocks: map[cid.Cid]blocks.Block{}}, 0
	root := grow(2, 3, &next).write(t, s)
	w, err := NewWalk(root.Cid(), -1)
	if err != nil {
		t.Fatal(err)
	}
	w.SetBase(NewBase(numbered(cid.DagProtobuf, 1), s.read))
	if err := w.Visit(root); !errors.Is(err, ErrBase) {
		t.Error(err)
	}
}

// A crafted new DAG cannot cause large base blocks to be read repeatedly.
func TestBaseCrafted(t *testing.T) {
	s, made := &memStore{blocks: map[cid.Cid]blocks.Block{}}, 0
	node := func(size int, below ...ipld.Node) ipld.Node {
		made++
		n := merkledag.NodeWithData(append(make([]byte, size), fmt.Sprint(made)...))
		for _, b := range below {
			if err := n.AddNodeLink("", b); err != nil {
				t.Fatal(err)
			}
		}
		s.put(n)
		return n
	}
	const depth, size = 12, 1 << 20
	old := node(size)
	for range depth {
		old = node(size, old) // each is paired with both children of a new block
	}
	var tree func(depth int) ipld.Node
	tree = func(depth int) ipld.Node {
		if depth == 0 {
			return node(0)
		}
		return node(0, tree(depth-1), tree(depth-1))
	}
	w, err := NewWalk(tree(depth).Cid(), -1)
	if err != nil {
		t.Fatal(err)
	}
	reads := 0
	w.SetBase(NewBase(old.Cid(), func(c cid.Cid) (blocks.Block, error) {
		reads++
		return s.read(c)
	}))
	if visited := len(s.walk(t, w)); visited != 2<<depth-1 || reads > baseReadAllowance/size+1 {
		t.Errorf("%d blocks were looked at, and %d large ones read beside them", visited, reads)
	}
}

package dirsync

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"hash/maphash"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/filetree"
)

// tree is the DAG of the local files. It takes 32 bytes of memory for a block, and 8 for a name.
type tree struct {
	root   cid.Cid
	spool  *spool
	blocks []block // distinct, and sorted by key
	files  uint64  // with symbolic links
	bytes  uint64  // of the blocks
	size   uint64  // like bytes, but a block counts for each link to it

	filetree.Report
	hasContent bool // a file that is neither empty nor hidden
	hasIndex   bool // an indexPage that is not empty

	topNames []string // the entries of the root that are dot files or the redirectsFile
	older    []string // the files that were last written before Saved.unknownAt, as paths below the root

	seed        maphash.Seed
	names       []uint64 // the sorted hashes of each entry's nameKind
	largestLeaf uint64   // in bytes
}

type block struct {
	key     [16]byte
	at      int64 // of its recipe in the spool
	size    uint32
	leaf    bool
	present bool // a pin of the caller has it, and all below it
}

// nameKind is the name of a directory entry, and whether that is a single block.
type nameKind struct {
	name string
	leaf bool
}

func keyOf(c cid.Cid) [16]byte {
	sum := sha256.Sum256([]byte(c.KeyString()))
	return [16]byte(sum[:])
}

// index prepares a scanned tree for lookups. Doing so only now keeps the index and a huge directory from being in memory together.
func (t *tree) index() error {
	if err := t.spool.flush(); err != nil {
		return err
	}
	t.blocks = make([]block, t.spool.count)
	var at int64
	for i := range t.blocks {
		r, err := t.spool.read(at)
		if err != nil {
			return err
		}
		size := len(r.head) + int(r.length) + len(r.tail)
		t.blocks[i], at = block{key: keyOf(r.cid), at: at, size: uint32(size), leaf: r.path != "" || dag.IsDataOnly(r.head, size)}, r.next
	}
	slices.SortFunc(t.blocks, func(a, b block) int { return cmp.Or(bytes.Compare(a.key[:], b.key[:]), cmp.Compare(a.at, b.at)) })
	t.blocks = slices.CompactFunc(t.blocks, func(a, b block) bool { return a.key == b.key })
	slices.Sort(t.names)
	for _, b := range t.blocks {
		if t.bytes += uint64(b.size); b.leaf {
			t.largestLeaf = max(t.largestLeaf, uint64(b.size))
		}
	}
	return nil
}

// find returns a block of the tree, or nil.
func (t *tree) find(c cid.Cid) *block {
	i, found := slices.BinarySearchFunc(t.blocks, keyOf(c), func(b block, key [16]byte) int { return bytes.Compare(b.key[:], key[:]) })
	if !found {
		return nil
	}
	return &t.blocks[i]
}

func (t *tree) hasName(name nameKind) bool {
	_, found := slices.BinarySearch(t.names, maphash.Comparable(t.seed, name))
	return found
}

func (t *tree) hasAnywhere(name string) bool {
	return t.hasName(nameKind{name, true}) || t.hasName(nameKind{name, false})
}

func (t *tree) hasTop(name string) bool { return slices.Contains(t.topNames, name) }

// markPresent records that the cluster has the DAG at c, and reports whether that is a part of the tree.
func (t *tree) markPresent(c cid.Cid) (bool, error) {
	b := t.find(c)
	if b == nil || b.present {
		return b != nil, nil
	}
	if b.present = true; b.leaf {
		return true, nil
	}
	r, err := t.spool.read(b.at)
	if err != nil {
		return true, err
	}
	links, _, err := dag.Decode(c, r.head)
	for _, link := range links {
		if _, err := t.markPresent(link); err != nil {
			return true, err
		}
	}
	return true, err
}

// missing returns the blocks that are not present, in the order of the files.
func (t *tree) missing() (out []*block) {
	for i := range t.blocks {
		if !t.blocks[i].present {
			out = append(out, &t.blocks[i])
		}
	}
	slices.SortFunc(out, func(a, b *block) int { return cmp.Compare(a.at, b.at) })
	return out
}

func (t *tree) countPresent() (n int) {
	for i := range t.blocks {
		if t.blocks[i].present {
			n++
		}
	}
	return n
}

func sizeOf(blocks []*block) (bytes uint64) {
	for _, b := range blocks {
		bytes += uint64(b.size)
	}
	return bytes
}

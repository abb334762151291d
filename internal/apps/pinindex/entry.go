package pinindex

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"unicode/utf8"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Constants of version 1 of the format.
const (
	fanout        = 16
	leafEntries   = 256 // a subtree with more entries is an inner node
	maxDepth      = 16  // of a leaf; only keys that share 64 bits could need more
	maxBlockBytes = 512 << 10
	maxCidBytes   = 256
	maxNameBytes  = 1024
	maxEntries    = 1 << 32
	maxBytes      = 1 << 58 // of any size or total, so that the sum of a node's children cannot overflow
)

// An Entry is one published pin.
type Entry struct {
	Cid  cid.Cid
	Name string
	Size uint64 // bytes in the distinct blocks that the pin covers, according to the publisher
	Mode api.PinMode
}

// Validate reports why the format cannot hold the entry, or nil.
func (e Entry) Validate() error {
	_, err := api.ModeOfDepth(e.Mode.MaxDepth())
	switch {
	case !e.Cid.Defined() || e.Cid.ByteLen() > maxCidBytes:
		return fmt.Errorf("a CID is missing or longer than %d bytes", maxCidBytes)
	case len(e.Name) > maxNameBytes || !utf8.ValidString(e.Name):
		return fmt.Errorf("the name of %s is not UTF-8 of at most %d bytes", e.Cid, maxNameBytes)
	case e.Size > maxBytes:
		return fmt.Errorf("the size of %s is out of range", e.Cid)
	}
	return err
}

// A key is the hash of an entry's CID. Its hexadecimal digits are the entry's path in the tree.
type key [sha256.Size]byte

func keyOf(c cid.Cid) key { return sha256.Sum256(c.Bytes()) }

func (k key) digit(depth int) int { return int(k[depth/2]>>(4-4*(depth%2))) & 0xf }

// A path is the position of a node: the digits that all keys below it begin with.
type path string

func (p path) child(digit int) path { return p + path(rune(digit)) }

func (p path) contains(k key) bool {
	for depth := range len(p) {
		if k.digit(depth) != int(p[depth]) {
			return false
		}
	}
	return true
}

// An item is an entry with its key.
type item struct {
	Entry
	key    key
	remove bool // only in an update
}

func compareKeys(a, b item) int { return bytes.Compare(a.key[:], b.key[:]) }

// partition splits sorted items by their digit at depth.
func partition(items []item, depth int) (parts [fanout][]item) {
	for len(items) > 0 {
		digit, n := items[0].key.digit(depth), 1
		for n < len(items) && items[n].key.digit(depth) == digit {
			n++
		}
		parts[digit], items = items[:n], items[n:]
	}
	return parts
}

// Totals describe a subtree. A parent declares them, and they are checked when the subtree's block is read.
type Totals struct {
	Entries    uint64
	Bytes      uint64 // sum of the entries' sizes
	Smallest   uint64 // size of the smallest entry
	IndexBytes uint64 // size of the subtree's own blocks
}

func (t Totals) plus(other Totals) Totals {
	if t.Entries == 0 || other.Entries > 0 && other.Smallest < t.Smallest {
		t.Smallest = other.Smallest
	}
	t.Entries += other.Entries
	t.Bytes = min(t.Bytes+other.Bytes, maxBytes+1) // saturates at a value that is refused
	t.IndexBytes += other.IndexBytes
	return t
}

func totalsOf(items []item) (t Totals) {
	for _, it := range items {
		t = t.plus(Totals{Entries: 1, Bytes: it.Size, Smallest: it.Size})
	}
	return t
}

// A ref points to a subtree. The zero value is the empty subtree.
type ref struct {
	cid cid.Cid
	Totals
}

func (r ref) isLeaf() bool { return r.Entries <= leafEntries }

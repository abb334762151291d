package pinindex

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/fxamacker/cbor/v2"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	formatName    = "holdfast-pinset"
	formatVersion = 1
	// linkHead starts every link: tag 42, a string of 37 bytes, and the identity multibase prefix.
	linkHead = "\xd8\x2a\x58\x25\x00"
)

// The fields of the wire types are in the order that DAG-CBOR requires.
type (
	wireRoot struct {
		Tree    *wireRef `cbor:"tree"`
		Format  string   `cbor:"format"`
		Version uint64   `cbor:"version"`
	}
	wireRef struct {
		_                                    struct{} `cbor:",toarray"`
		Link                                 cbor.RawMessage
		Entries, Bytes, Smallest, IndexBytes uint64
	}
	wireEntry struct {
		_     struct{} `cbor:",toarray"`
		Cid   []byte
		Name  string
		Size  uint64
		Depth int
	}
)

func blockPrefix() cid.Prefix {
	return cid.Prefix{Version: 1, Codec: cid.DagCBOR, MhType: multihash.SHA2_256, MhLength: 32}
}

type wireBlock interface {
	wireRoot | []*wireRef | []wireEntry
}

func encode[T wireBlock](value T) (blocks.Block, error) {
	data, err := cbor.Marshal(value)
	if err != nil {
		return nil, err
	}
	c, err := blockPrefix().Sum(data)
	if err != nil {
		return nil, err
	}
	return blocks.NewBlockWithCid(data, c)
}

// unmarshal decodes data within the limits of the format.
func unmarshal[T wireBlock](data []byte, value *T) error {
	if len(data) > maxBlockBytes {
		return fmt.Errorf("it has more than %d bytes", maxBlockBytes)
	}
	mode, err := cbor.DecOptions{MaxNestedLevels: 4, MaxArrayElements: leafEntries, MaxMapPairs: 16}.DecMode()
	if err != nil {
		return err
	}
	return mode.Unmarshal(data, value)
}

// decode accepts only the bytes that encode writes. A block therefore has no links or data that a
// reader overlooks and a recursive pin would fetch.
func decode[T wireBlock](data []byte) (value T, err error) {
	if err := unmarshal(data, &value); err != nil {
		return value, err
	}
	if again, err := cbor.Marshal(value); err != nil || !bytes.Equal(again, data) {
		return value, errors.New("its encoding is not canonical")
	}
	return value, nil
}

func (r ref) wire() *wireRef {
	if r.Entries == 0 {
		return nil
	}
	return &wireRef{Link: append([]byte(linkHead), r.cid.Bytes()...), Entries: r.Entries, Bytes: r.Bytes, Smallest: r.Smallest, IndexBytes: r.IndexBytes}
}

func (w *wireRef) ref() (ref, error) {
	if w == nil {
		return ref{}, nil
	}
	link, tagged := bytes.CutPrefix(w.Link, []byte(linkHead))
	c, err := cid.Cast(link)
	if !tagged || err != nil || c.Prefix() != blockPrefix() {
		return ref{}, errors.New("a link is not a DAG-CBOR CID with SHA2-256")
	}
	if w.Entries == 0 || w.Entries > maxEntries || max(w.Bytes, w.Smallest, w.IndexBytes) > maxBytes {
		return ref{}, errors.New("the totals of a subtree are out of range")
	}
	return ref{c, Totals{Entries: w.Entries, Bytes: w.Bytes, Smallest: w.Smallest, IndexBytes: w.IndexBytes}}, nil
}

func decodeRoot(data []byte) (ref, error) {
	root, err := decode[wireRoot](data)
	switch {
	case root.Format != formatName:
		return ref{}, errors.New("it is not the root of a pinset")
	case root.Version != formatVersion:
		return ref{}, fmt.Errorf("it has format version %d, and this release reads version %d; upgrade Holdfast", root.Version, formatVersion)
	case err != nil:
		return ref{}, err
	}
	return root.Tree.ref()
}

// A node is a decoded block: a leaf has items, and an inner node children.
type node struct {
	items    []item
	children [fanout]ref
}

func (n *node) totals(blockBytes int) Totals {
	t := totalsOf(n.items)
	for _, child := range n.children {
		t = t.plus(child.Totals)
	}
	t.IndexBytes += uint64(blockBytes)
	return t
}

func (n *node) encode() (blocks.Block, error) {
	if len(n.items) == 0 {
		children := make([]*wireRef, fanout)
		for i, child := range n.children {
			children[i] = child.wire()
		}
		return encode(children)
	}
	entries := make([]wireEntry, len(n.items))
	for i, it := range n.items {
		entries[i] = wireEntry{Cid: it.Cid.Bytes(), Name: it.Name, Size: it.Size, Depth: it.Mode.MaxDepth()}
	}
	return encode(entries)
}

// decodeNode decodes the block that r points to, and checks it against r and its position.
func decodeNode(data []byte, r ref, at path) (n *node, err error) {
	if r.isLeaf() {
		n, err = decodeLeaf(data, at)
	} else {
		n, err = decodeInner(data, at)
	}
	if err == nil && n.totals(len(data)) != r.Totals {
		err = errors.New("its totals differ from those that its parent declares")
	}
	return n, err
}

func decodeInner(data []byte, at path) (*node, error) {
	children, err := decode[[]*wireRef](data)
	switch {
	case err != nil:
		return nil, err
	case len(at) >= maxDepth:
		return nil, fmt.Errorf("the tree is deeper than %d levels", maxDepth)
	case len(children) != fanout:
		return nil, fmt.Errorf("it has %d children instead of %d", len(children), fanout)
	}
	n := &node{}
	for i, child := range children {
		if n.children[i], err = child.ref(); err != nil {
			return nil, err
		}
	}
	return n, nil
}

// decodeLeaf checks that every key belongs at this position, so no block can appear twice in a tree.
func decodeLeaf(data []byte, at path) (*node, error) {
	entries, err := decode[[]wireEntry](data)
	if err != nil {
		return nil, err
	}
	items := make([]item, len(entries))
	for i, e := range entries {
		c, badCid := cid.Cast(e.Cid)
		mode, badMode := api.ModeOfDepth(e.Depth)
		if err := errors.Join(badCid, badMode); err != nil {
			return nil, err
		}
		items[i] = item{Entry: Entry{Cid: c, Name: e.Name, Size: e.Size, Mode: mode}, key: keyOf(c)}
		if err := items[i].Validate(); err != nil {
			return nil, err
		}
		if !at.contains(items[i].key) || i > 0 && compareKeys(items[i-1], items[i]) >= 0 {
			return nil, fmt.Errorf("the entry for %s is out of order", c)
		}
	}
	return &node{items: items}, nil
}

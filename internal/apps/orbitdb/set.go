package orbitdb

import (
	"context"
	"errors"
	"slices"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/golang-lru/v2/simplelru"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// link is an IPLD link to a dag-cbor or raw block.
type link struct {
	hash hash
	raw  bool
}

const linkTag = 42

// MarshalCBOR implements cbor.Marshaler.
func (l link) MarshalCBOR() ([]byte, error) {
	codec := uint64(cid.DagCBOR)
	if l.raw {
		codec = cid.Raw
	}
	return encoder.Marshal(cbor.Tag{Number: linkTag, Content: append([]byte{0}, l.hash.cid(codec).Bytes()...)})
}

// UnmarshalCBOR implements cbor.Unmarshaler.
func (l *link) UnmarshalCBOR(data []byte) error {
	// The tag, the header of 37 bytes, the multibase prefix and the CID's version; then the codec; then sha2-256.
	const before, after = "\xd8\x2a\x58\x25\x00\x01", "\x12\x20"
	const codecAt, hashAt = len(before), len(before) + 1 + len(after)
	if len(data) != hashAt+len(l.hash) || string(data[:codecAt]) != before || string(data[codecAt+1:hashAt]) != after ||
		data[codecAt] != cid.Raw && data[codecAt] != cid.DagCBOR {
		return errors.New("not a link to a dag-cbor or raw block with sha2-256")
	}
	*l = link{hash: hash(data[hashAt:]), raw: data[codecAt] == cid.Raw}
	return nil
}

func (l link) compare(other link) int { return l.hash.compare(other.hash) }

const (
	fanout      = 16
	maxLeaf     = 256
	maxDepth    = 2 * len(hash{})
	cachedNodes = 512
)

// setNode is a node of a set of links, which is a trie on the hex digits of their hashes. A node is a
// leaf exactly if it has at most maxLeaf links below it, so the set determines the trie. The empty set
// is a nil link.
type setNode struct {
	Links    []link  `cbor:"links,omitempty"`    // of a leaf, sorted
	Children []*link `cbor:"children,omitempty"` // of an inner node, by digit

	size uint64 // encoded
}

func decodeSetNode(data []byte) (n setNode, err error) {
	if err := decoder.Unmarshal(data, &n); err != nil {
		return n, err
	}
	isLeaf := len(n.Children) == 0 && len(n.Links) > 0 && len(n.Links) <= maxLeaf && slices.IsSortedFunc(n.Links, link.compare)
	isInner := len(n.Children) == fanout && len(n.Links) == 0
	if canonical, err := encoder.Marshal(n); err != nil || !isLeaf && !isInner || len(canonical) != len(data) {
		return n, errors.New("it is neither a leaf nor an inner node")
	}
	n.size = uint64(len(data))
	return n, nil
}

func (h hash) digit(depth int) int { return int(h[depth/2]>>(4*(1-depth%2))) % fanout }

// sets reads and extends sets. It is not safe for concurrent use.
type sets struct {
	store *store
	cache *simplelru.LRU[hash, setNode]

	written, replaced uint64 // bytes of the nodes that insert has created, and of those that they replace
}

func newSets(s *store) *sets {
	cache, _ := simplelru.NewLRU[hash, setNode](cachedNodes, nil) // fails only for a size below 1
	return &sets{store: s, cache: cache}
}

func (s *sets) node(ctx context.Context, at *link, depth int) (setNode, error) {
	if at == nil {
		return setNode{}, nil
	}
	if depth >= maxDepth {
		return setNode{}, api.Errorf(api.CodeInvalid, "index block %s is nested too deeply", at.hash)
	}
	if at.raw { // a pin neither keeps nor is charged for the blocks below it
		return setNode{}, api.Errorf(api.CodeInvalid, "index block %s is linked as raw bytes", at.hash)
	}
	if n, ok := s.cache.Get(at.hash); ok {
		return n, nil
	}
	data, err := s.store.read(ctx, "index block", at.hash)
	if err != nil {
		return setNode{}, err
	}
	n, err := decodeSetNode(data)
	if err != nil {
		return n, api.Errorf(api.CodeInvalid, "index block %s is malformed: %w", at.hash, err)
	}
	s.cache.Add(at.hash, n)
	return n, nil
}

func (s *sets) has(ctx context.Context, at *link, h hash) (bool, error) {
	return s.hasAt(ctx, at, h, 0)
}

func (s *sets) hasAt(ctx context.Context, at *link, h hash, depth int) (bool, error) {
	for ; ; depth++ {
		n, err := s.node(ctx, at, depth)
		if err != nil || len(n.Children) == 0 {
			_, found := slices.BinarySearchFunc(n.Links, link{hash: h}, link.compare)
			return found && err == nil, err
		}
		at = n.Children[h.digit(depth)]
	}
}

// includes reports whether the set at whole has every member of the set at part. It skips the subtrees
// that they share. seen collects the nodes of part; only a forged set repeats one.
func (s *sets) includes(ctx context.Context, whole, part *link, depth int, seen map[hash]bool) (bool, error) {
	if part == nil || whole != nil && *whole == *part {
		return true, nil
	}
	n, err := s.node(ctx, part, depth)
	if err != nil || seen[part.hash] {
		return false, err
	}
	seen[part.hash] = true
	for _, member := range n.Links {
		if found, err := s.hasAt(ctx, whole, member.hash, depth); !found {
			return false, err
		}
	}
	other, err := s.node(ctx, whole, depth)
	if err != nil || len(other.Children) < len(n.Children) {
		return false, err
	}
	for digit, child := range n.Children {
		if found, err := s.includes(ctx, other.Children[digit], child, depth+1, seen); !found {
			return false, err
		}
	}
	return true, nil
}

// insert returns the set at root with links added, none of which it has yet. It sorts links.
func (s *sets) insert(ctx context.Context, root *link, links []link) (*link, error) {
	slices.SortFunc(links, link.compare)
	return s.insertAt(ctx, root, links, 0)
}

func (s *sets) insertAt(ctx context.Context, at *link, links []link, depth int) (*link, error) {
	if len(links) == 0 {
		return at, nil
	}
	old, err := s.node(ctx, at, depth)
	if err != nil {
		return nil, err
	}
	s.replaced += old.size
	if len(old.Links) > 0 {
		links = slices.Concat(links, old.Links)
		slices.SortFunc(links, link.compare)
	}
	if len(old.Children) == 0 && len(links) <= maxLeaf {
		return s.write(ctx, setNode{Links: links})
	}
	if depth >= maxDepth {
		return nil, api.Errorf(api.CodeInvalid, "the index repeats block %s", links[0].hash)
	}
	children := make([]*link, fanout)
	copy(children, old.Children)
	for len(links) > 0 {
		digit, n := links[0].hash.digit(depth), 1
		for n < len(links) && links[n].hash.digit(depth) == digit {
			n++
		}
		if children[digit], err = s.insertAt(ctx, children[digit], links[:n], depth+1); err != nil {
			return nil, err
		}
		links = links[n:]
	}
	return s.write(ctx, setNode{Children: children})
}

func (s *sets) write(ctx context.Context, n setNode) (*link, error) {
	data, err := encoder.Marshal(n)
	if err != nil {
		return nil, err
	}
	h, size, err := s.store.writeEncoded(ctx, data)
	s.written += size
	return &link{hash: h}, err
}

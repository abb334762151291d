package dag

import (
	"context"
	"iter"
	"slices"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	dagpb "github.com/ipld/go-codec-dagpb"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/bloom"
)

// rememberedBranches is the minimum number of inner blocks that a Descent remembers. That covers 6
// TB of large files and takes at most 24 MB.
const rememberedBranches = 128 << 10

// Descent lists the links below many roots, as far as the blocks are stored locally. Shared
// subtrees are visited once. Unlike a Walk it trusts the sizes that links declare, so it reads no
// leaves and only about 1% of a large file.
type Descent struct {
	// Read returns a block, or nil if it is not stored. Size returns its size without reading it, or a
	// negative number if it is not stored.
	Read func(context.Context, cid.Cid) (blocks.Block, error)
	Size func(context.Context, cid.Cid) (int, error)

	limit int // minimum number of blocks that seen remembers; defaults to rememberedBranches
	seen  Recent
	guard revisitGuard
}

// revisitGuard bounds the repeated visits below one root. Forgotten blocks are visited again, and a
// crafted DAG can have billions of paths to a few blocks. A Bloom filter of 2 to 4 bytes per block
// detects excessive revisits and then suppresses them, at the price of wrongly skipping about one
// block in a few hundred.
type revisitGuard struct {
	visits, revisits int
	known            bloom.Set
}

// skip counts a visit of c and reports whether to suppress it.
func (p *revisitGuard) skip(c cid.Cid, limit int) bool {
	if p.visits++; p.visits <= limit {
		return false
	}
	if !p.known.IsComplete() {
		p.known.Begin(0)
		p.known.Complete()
	}
	key := string(c.Bytes())
	if !p.known.May(key) {
		p.known.Add(key)
		return false
	}
	p.revisits++
	return p.revisits > limit+p.visits/16
}

// branch is a link together with what its parent declares about it.
type branch struct {
	cid   cid.Cid
	total uint64 // cumulative size; 0 if not declared
	leaf  bool   // known to have no links
	// levels is the number of levels to visit from here; see LevelsOf.
	levels uint8
}

// key returns the CID under which a branch is remembered. It includes the levels, because another
// depth reaches other links.
func (b *branch) key() cid.Cid {
	if b.levels == AllLevels {
		return b.cid
	}
	return cid.NewCidV1(uint64(b.levels)<<32|b.cid.Type(), b.cid.Hash()) // no real codec is this large
}

// Below calls visit for each link down to depth levels below root; -1 means unlimited. If visit
// returns false, Below stops and returns false. A link may be visited more than once.
func (d *Descent) Below(ctx context.Context, root cid.Cid, depth int, visit func(cid.Cid) bool) (more bool, err error) {
	if depth == 0 {
		return true, nil
	}
	if d.limit == 0 {
		d.limit = rememberedBranches
	}
	d.seen.Limit, d.guard = d.limit, revisitGuard{}
	for stack := []branch{{cid: root, levels: LevelsOf(depth)}}; len(stack) > 0; {
		at := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		links, err := d.branches(ctx, at)
		if err != nil {
			return false, err
		}
		for _, link := range links {
			if !visit(link.cid) {
				return false, nil
			}
		}
		if at.levels == 2 { // these links are the last level to visit
			continue
		}
		slices.Reverse(links) // so that the first link is popped first
		for _, link := range links {
			if link.levels = at.levels; at.levels != AllLevels {
				link.levels--
			}
			if !link.leaf && link.cid.Type() != cid.Raw {
				stack = append(stack, link)
			}
		}
	}
	return true, nil
}

// branches returns the links of a block, or nil if it was visited before.
func (d *Descent) branches(ctx context.Context, at branch) ([]branch, error) {
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if at.cid.Type() == cid.Raw || CheckCodec(at.cid) != nil || d.seen.Has(at.cid) || !d.seen.Visit(at.key()) ||
		d.guard.skip(at.key(), d.limit) {
		return nil, nil
	}
	b, ok := Identity(at.cid)
	if !ok {
		if at.total > 0 {
			size, err := d.Size(ctx, at.cid)
			if err != nil || size < 0 || uint64(size) == at.total {
				return nil, err
			}
		}
		var err error
		if b, err = d.Read(ctx, at.cid); err != nil || b == nil {
			return nil, err
		}
	}
	if b.Cid().Type() == cid.DagProtobuf {
		return protobufBranches(b.RawData()), nil
	}
	links, err := Links(b)
	if err != nil {
		return nil, nil // an undecodable block has no links
	}
	out := make([]branch, 0, len(links))
	for _, c := range links {
		out = append(out, branch{cid: c})
	}
	return out, nil
}

// DeclaredSize returns the size of a DAG according to its root, or 0 if that does not say. It may be untrue.
func DeclaredSize(root cid.Cid, data []byte) uint64 {
	size := uint64(len(data))
	switch root.Type() {
	case cid.Raw:
		return size
	case cid.DagProtobuf:
		for _, b := range protobufBranches(data) {
			if size += b.total; b.total == 0 && !IsEmpty(b.cid) || size < b.total {
				return 0
			}
		}
		return size
	}
	return 0
}

// minLinkBytes is the minimum size of a dag-pb link with a 20-byte hash.
const minLinkBytes = 28

func protobufBranches(data []byte) []branch {
	builder := dagpb.Type.PBNode.NewBuilder()
	if err := dagpb.DecodeBytes(builder, data); err != nil {
		return nil
	}
	node := builder.Build().(dagpb.PBNode)
	var parts []uint64
	if node.Data.Exists() {
		parts = partSizes(node.Data.Must().Bytes())
	}
	out := make([]branch, 0, node.Links.Length())
	for it := node.Links.Iterator(); !it.Done(); {
		i, l := it.Next()
		c, err := appendLink(nil, l.Hash.Link())
		if err != nil {
			continue
		}
		next := branch{cid: c[0]}
		if l.Tsize.Exists() && l.Tsize.Must().Int() > 0 {
			next.total = uint64(l.Tsize.Must().Int())
		}
		if len(parts) == int(node.Links.Length()) {
			// A file part that is barely larger than its content cannot contain a link.
			part := parts[i]
			next.leaf = next.total >= part && next.total-part < minLinkBytes
		}
		out = append(out, next)
	}
	return out
}

// partSizes returns the blocksizes field of UnixFS data, or nil if there is none.
func partSizes(data []byte) []uint64 {
	const blockSizes = 4
	var sizes []uint64
	for len(data) > 0 {
		field, kind, n := protowire.ConsumeTag(data)
		if n < 0 {
			return nil
		}
		data = data[n:]
		if field == blockSizes && kind == protowire.VarintType {
			size, _ := protowire.ConsumeVarint(data) // ConsumeFieldValue below rejects a malformed varint
			sizes = append(sizes, size)
		}
		if n = protowire.ConsumeFieldValue(field, kind, data); n < 0 {
			return nil
		}
		data = data[n:]
	}
	return sizes
}

// BelowPins calls Below for each pin of roots, until visit returns false.
func (d *Descent) BelowPins(ctx context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error {
	for pin, err := range roots {
		if err != nil {
			return err
		}
		more, err := d.Below(ctx, pin.Cid.Cid, pin.Mode.MaxDepth(), func(c cid.Cid) bool { return visit(pin.Cid.Cid, c) })
		if err != nil || !more {
			return err
		}
	}
	return nil
}

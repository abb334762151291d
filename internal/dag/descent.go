package dag

import (
	"context"
	"slices"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	dagpb "github.com/ipld/go-codec-dagpb"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfast-ipfs/holdfast/internal/storage/bloom"
)

// rememberedBranches is how many blocks with links a descent knows again, at
// least: those of six terabytes of large files. It takes 24 MB at most.
const rememberedBranches = 128 << 10

// Descent looks for what lies below many roots, as far as the blocks are at
// hand. What several roots share is looked at once. Unlike a Walk, it takes the
// word of a block for the sizes of what it links to, and so reads no leaves: that
// is a hundredth of the bytes of large files.
type Descent struct {
	// Read returns a block, or nil if it is not at hand; Size tells of how many
	// bytes it is without reading it, negative if it is not.
	Read func(context.Context, cid.Cid) (blocks.Block, error)
	Size func(context.Context, cid.Cid) (int, error)

	limit int // see rememberedBranches
	seen  Recent
	paths paths
}

// paths are those to the blocks with links below one root. What is forgotten is looked at
// again when it comes again, and a DAG can be made so that there are billions of paths to
// a few blocks. Therefore a filter, which takes 2 to 4 bytes for each, notices when much is
// looked at again. From then on that is not done, and one block in a few hundred is left
// out by mistake.
type paths struct {
	looks, again int
	known        bloom.Set
}

// tooMany says that a block is not to be looked at again.
func (p *paths) tooMany(c cid.Cid, limit int) bool {
	if p.looks++; p.looks <= limit {
		return false
	}
	if !p.known.Whole() {
		p.known.Begin(0)
		p.known.Complete()
	}
	key := string(c.Bytes())
	if !p.known.May(key) {
		p.known.Add(key)
		return false
	}
	p.again++
	return p.again > limit+p.looks/16
}

// branch is a link, and what the block that has it says of it.
type branch struct {
	cid   cid.Cid
	total uint64 // bytes of the block and of all below it; 0: not told
	leaf  bool   // nothing is below it
	// levels are those that matter from there on: see LevelsOf.
	levels uint8
}

// known is what a descent remembers a branch by: below another number of levels there is
// something else to be told.
func (b *branch) known() cid.Cid {
	if b.levels == AllLevels {
		return b.cid
	}
	return cid.NewCidV1(uint64(b.levels)<<32|b.cid.Type(), b.cid.Hash()) // no codec has so large a number
}

// Below calls visit with each link below a root, as far as a depth, until that returns false,
// which it then returns too. -1 is all. A block may come more than once.
func (d *Descent) Below(ctx context.Context, root cid.Cid, depth int, visit func(cid.Cid) bool) (more bool, err error) {
	if depth == 0 {
		return true, nil
	}
	if d.limit == 0 {
		d.limit = rememberedBranches
	}
	d.seen.Limit, d.paths = d.limit, paths{}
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
		if at.levels == 2 { // the links are the last level
			continue
		}
		slices.Reverse(links) // the first is looked at first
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

// branches returns the links of a block, if it was not looked at before.
func (d *Descent) branches(ctx context.Context, at branch) ([]branch, error) {
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if at.cid.Type() == cid.Raw || CheckCodec(at.cid) != nil || d.seen.Has(at.cid) || !d.seen.Visit(at.known()) || d.paths.tooMany(at.known(), d.limit) {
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
		return nil, nil // it is no good by its codec, and has no links
	}
	out := make([]branch, 0, len(links))
	for _, c := range links {
		out = append(out, branch{cid: c})
	}
	return out, nil
}

// shortestLink is what a link takes at least in a block of dag-pb, with a CID of
// 20 bytes of hash.
const shortestLink = 28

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
			// A part of a file that takes hardly more than its content has no room for links.
			part := parts[i]
			next.leaf = next.total >= part && next.total-part < shortestLink
		}
		out = append(out, next)
	}
	return out
}

// partSizes reads the sizes of a file's parts out of UnixFS data; none if it has
// no parts.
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
			size, _ := protowire.ConsumeVarint(data) // a broken one ends the loop below
			sizes = append(sizes, size)
		}
		if n = protowire.ConsumeFieldValue(field, kind, data); n < 0 {
			return nil
		}
		data = data[n:]
	}
	return sizes
}

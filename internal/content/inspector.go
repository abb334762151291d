package content

import (
	"cmp"
	"context"
	"strings"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/storage/scratch"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Inspector reads the links of content for the operator. It checks no rights and no denylists, and so returns
// no data. It is safe for concurrent use.
type Inspector struct {
	Node Node
	// Peers starts a session that reads the blocks below root from the other peers.
	Peers    func(root cid.Cid) contract.Reading
	Network  bool          // Trace lets Node fetch the blocks that no peer has
	Scratch  *scratch.Dir  // see dag.Walk
	Decoders chan struct{} // see dag.Walk
}

func (i Inspector) store(root cid.Cid, network bool) *store {
	deps := &Deps{Node: i.Node, Network: network}
	return &store{deps: deps, remote: deps.remote(func() contract.Reading { return i.Peers(root) }),
		count: func(blocks.Block) error { return nil }}
}

// Trace returns the CID at each segment of an /ipfs path. It does not read the last block.
func (i Inspector) Trace(ctx context.Context, path api.Path) ([]api.Cid, error) {
	segments := strings.Split(strings.TrimPrefix(string(path), "/ipfs/"), "/")
	root, err := api.DecodeCid(segments[0])
	if err != nil {
		return nil, err
	}
	s, trace := i.store(root.Cid, i.Network), []api.Cid{root}
	for at, name := range segments[1:] {
		dir, err := s.load(ctx, trace[at].Cid, segments[at])
		if err != nil {
			return nil, err
		}
		child, err := s.childCid(ctx, dir, name)
		if err != nil {
			return nil, err
		}
		trace = append(trace, api.NewCid(child))
	}
	return trace, nil
}

// Contains reports whether a block is at most depth links below root; -1 means any number. It continues past
// blocks that it cannot read, and fails if the others lack the link: with not_found only if no peer has them.
func (i Inspector) Contains(ctx context.Context, root api.Cid, depth int, block api.Cid) (bool, error) {
	search, err := dag.NewSearch(root.Cid, depth, block.Cid, chunksOf)
	if err != nil {
		return false, err
	}
	search.Scratch, search.Decoders = i.Scratch, i.Decoders
	defer search.Close()
	var unreadable, absent error
	s := i.store(root.Cid, false)
	for batch := search.NextBatch(batchSize); len(batch) > 0 && ctx.Err() == nil; batch = search.NextBatch(batchSize) {
		for _, r := range s.read(ctx, batch...) {
			if api.CodeOf(r.err) == api.CodeNotFound {
				absent = r.err
			} else if r.err != nil {
				unreadable = r.err
			} else if err := search.Visit(r.block); search.Found {
				return true, nil
			} else if err != nil {
				return false, err
			}
		}
	}
	return false, cmp.Or(ctx.Err(), search.Err(), unreadable, absent)
}

// chunksOf says which links of a file's block lead to leaves. Their declared size leaves no room for a link.
func chunksOf(b blocks.Block) (leaves []bool) {
	if b.Cid().Type() != cid.DagProtobuf || dag.IsLeaf(b) {
		return nil
	}
	file, _ := result{id: b.Cid(), block: b}.object("") // only a failed read is an error
	if file.Type != api.EntryFile {
		return nil
	}
	for i, link := range file.blockLinks() {
		leaves = append(leaves, link.Leaf && i < file.info.NumChildren() && link.Size > file.info.BlockSize(i)) // some tools omit the size
	}
	return leaves
}

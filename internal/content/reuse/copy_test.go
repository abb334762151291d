package reuse

import (
	"context"
	"iter"
	"slices"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

// emptyNode has no blocks, and records the lease of each that is written to it.
type emptyNode struct {
	Node
	leases map[cid.Cid]writeowner.ID
	err    error
}

func (emptyNode) Has(_ context.Context, cids []cid.Cid) ([]bool, error) {
	return make([]bool, len(cids)), nil
}

func (n emptyNode) PutBlocks(ctx context.Context, batch []blocks.Block) error {
	for _, b := range batch {
		n.leases[b.Cid()] = writeowner.From(ctx).ID
	}
	return n.err
}

func sending(sent ...api.Block) *Source {
	return NewSource(func(context.Context, peer.ID, []api.Cid) iter.Seq2[api.Block, error] {
		return func(yield func(api.Block, error) bool) {
			for _, b := range sent {
				if !yield(b, nil) {
					return
				}
			}
		}
	})
}

func blockOf(text string) api.Block {
	return api.Block{Cid: api.NewCid(blocks.NewBlock([]byte(text)).Cid()), Data: []byte(text)}
}

func TestCopyReportsOnlyWhatItVerifiedAndWrote(t *testing.T) {
	good, corrupt, absent := blockOf("good"), blockOf("corrupt"), blockOf("absent")
	corrupt.Data = []byte("other")
	request := CopyRequest{Lease: writeowner.MinID, Cids: []api.Cid{corrupt.Cid, good.Cid, absent.Cid}, From: "source"}
	node := emptyNode{leases: map[cid.Cid]writeowner.ID{}}
	kept, err := Server{Node: node, Source: sending(corrupt, good)}.Copy(t.Context(), request)
	if err != nil || !slices.Equal(kept, []bool{false, true, false}) || len(node.leases) != 1 || node.leases[good.Cid.Cid] != request.Lease {
		t.Errorf("kept %v, wrote %v: %v", kept, node.leases, err)
	}
	full := emptyNode{leases: node.leases, err: api.Errorf(api.CodeNoSpace, "full")}
	for name, server := range map[string]Server{
		"a full disk":          {Node: full, Source: sending(good)},
		"an unrequested block": {Node: node, Source: sending(blockOf("unrequested"))},
		"a repeated block":     {Node: node, Source: sending(good, good)},
		"no source":            {Node: node},
	} {
		if kept, err := server.Copy(t.Context(), request); err == nil || kept != nil {
			t.Errorf("%s: kept %v: %v", name, kept, err)
		}
	}
}

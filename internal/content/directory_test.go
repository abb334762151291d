package content_test

import (
	"context"
	"fmt"
	"iter"
	"sync/atomic"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

func TestListingReadsNoRawBlocks(t *testing.T) {
	w := newWorld(t)
	var raw atomic.Int64
	w.deps.Peers = func() contract.Reading {
		return func(ctx context.Context, ids []cid.Cid) iter.Seq2[blocks.Block, error] {
			for _, id := range ids {
				if id.Type() == cid.Raw {
					raw.Add(1)
				}
			}
			return w.fromPeers(ctx, ids)
		}
	}
	var entries []named
	for size := 1; size <= 500; size++ { // the even sizes are raw blocks
		entries = append(entries, named{fmt.Sprint(size), w.file(randomBytes(1, size))})
	}
	c, _ := w.serve()
	for kind, dir := range map[string]ipld.Node{"plain": w.dir(entries...), "sharded": w.sharded(256, entries...)} {
		got, err := collect(c.List(t.Context(), pathOf(dir), api.Page{}))
		if read := raw.Swap(0); err != nil || len(got) != len(entries) || read > 0 {
			t.Errorf("%s: %d entries, %d raw blocks read, %v", kind, len(got), read, err)
		}
		for _, entry := range got {
			if entry.Type != api.EntryFile || entry.Name != fmt.Sprint(entry.Size) {
				t.Errorf("%s: %+v", kind, entry)
			}
		}
	}
}

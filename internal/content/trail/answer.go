package trail

import (
	"context"
	"iter"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxBlocks and maxBytes limit what a response adds to the requested block. The receiver waits for all of it.
const (
	maxBlocks = 32
	maxBytes  = 512 << 10
)

// Answer returns the response to a request with a query, and nil for any other. read returns a verified local block.
func Answer(ctx context.Context, wanted []api.Cid, read func(context.Context, cid.Cid) ([]byte, error)) iter.Seq2[api.Block, error] {
	start, ok := parseQuery(wanted)
	if !ok {
		return nil
	}
	return func(yield func(api.Block, error) bool) {
		data, err := read(ctx, start.block)
		if api.CodeOf(err) == api.CodeNotFound {
			return
		}
		at, room := start, maxBytes
		for added := 0; ; added++ {
			below := at.next(data) // before yield, whose caller may recycle data
			if !yield(api.Block{Cid: api.NewCid(at.block), Data: data}, err) || err != nil {
				return
			}
			if at = below; !at.block.Defined() || added == maxBlocks || at.size > uint64(room) {
				return
			}
			data, err = read(ctx, at.block)
			if room -= len(data); err != nil || room < 0 { // the receiver requests that block itself
				return
			}
		}
	}
}

package adder

import (
	"context"
	"crypto/rand"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
)

// StoreLayout is like Store, but writes the blocks into the shards of a new layout, which has a lease until pin
// returns. options must have positive replication factors. It is for the packages of this module.
func (a *Adder) StoreLayout(ctx context.Context, options api.PinOptions, blocks iter.Seq2[api.Block, error], pin func(layout string) error) error {
	if err := a.checkSharding(); err != nil {
		return err
	}
	params := api.AddParams{PinOptions: options}
	memory, err := a.reserve(ctx, params)
	if err != nil {
		return err
	}
	defer memory.close()
	s := a.newSink(plan{params: params, wall: a.deps.Wall}, memory)
	defer s.close()
	s.placed, s.shards = true, a.newShardWriter(rand.Text(), options, memory)
	defer s.shards.close()
	release, err := a.leaseShards(ctx, s.shards.layout)
	if err != nil {
		return err
	}
	defer release()
	if err = s.putVerified(ctx, blocks); err == nil {
		err = s.shards.seal(ctx)
	}
	if err != nil {
		return uploadError(ctx, err)
	}
	return pin(s.shards.layout)
}

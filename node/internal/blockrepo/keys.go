package blockrepo

import (
	"context"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
)

// RepoIDKey holds the repository ID. The ID is lost together with the blocks.
var RepoIDKey = ds.NewKey("/holdfast/repository")

// Key returns the datastore key of a block.
func Key(c cid.Cid) ds.Key {
	return blockstore.BlockPrefix.Child(dshelp.MultihashToDsKey(c.Hash()))
}

// WriteSynced writes a value durably.
func WriteSynced(ctx context.Context, store ds.Datastore, key ds.Key, value []byte) error {
	if err := store.Put(ctx, key, value); err != nil {
		return err
	}
	return store.Sync(ctx, key)
}

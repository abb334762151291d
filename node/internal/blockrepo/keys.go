package blockrepo

import (
	"context"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
)

// RepoIDKey holds the repository's name. It lies with the blocks, so that it goes
// when they go.
var RepoIDKey = ds.NewKey("/holdfast/repository")

// Key is where the datastore has the block of a CID.
func Key(c cid.Cid) ds.Key {
	return blockstore.BlockPrefix.Child(dshelp.MultihashToDsKey(c.Hash()))
}

// WriteSynced writes a value that survives a crash from then on.
func WriteSynced(ctx context.Context, store ds.Datastore, key ds.Key, value []byte) error {
	if err := store.Put(ctx, key, value); err != nil {
		return err
	}
	return store.Sync(ctx, key)
}

package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// treesKey holds the CIDs of mfstrees.List, one after another.
var treesKey = ds.NewKey("/holdfast/mfs-trees")

// knownTrees implements mfstrees.List.
type knownTrees struct{ ops *opTracker }

func (k knownTrees) Load(ctx context.Context) (roots []cid.Cid, _ error) {
	o, ctx, done, err := k.ops.begin(ctx, "read the list of MFS roots")
	if err != nil {
		return nil, err
	}
	defer done()
	value, err := o.store.Get(ctx, treesKey)
	if err != nil && !errors.Is(err, ds.ErrNotFound) {
		return nil, fmt.Errorf("read the list of MFS roots: %w", err)
	}
	for len(value) > 0 {
		n, root, err := cid.CidFromBytes(value)
		if err != nil {
			break // a root that is missing from the list stays pinned
		}
		roots, value = append(roots, root), value[n:]
	}
	return roots, nil
}

func (k knownTrees) Save(ctx context.Context, roots []cid.Cid) error {
	o, ctx, done, err := k.ops.begin(ctx, "write the list of MFS roots")
	if err != nil {
		return err
	}
	defer done()
	var value []byte
	for _, root := range roots {
		value = append(value, root.Bytes()...)
	}
	o.beforeWrite()
	if err := blockrepo.WriteSynced(ctx, o.store, treesKey, value); err != nil {
		return fmt.Errorf("write the list of MFS roots: %w", err)
	}
	return nil
}

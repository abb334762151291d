package announce

import (
	"context"

	"github.com/ipfs/boxo/provider"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/repo"
	"github.com/multiformats/go-multihash"
	"go.uber.org/fx"
)

// A Finder finds CIDs in the datastore of a repository.
type Finder func(context.Context, ds.Datastore) ([]cid.Cid, error)

// Again has the nodes of this process announce in each round what find finds, besides what Kubo
// knows of. Kubo forgets at the start and in each round whatever else it was told to announce.
// To be called while the program is initialized: Kubo takes this for all nodes alike.
func Again(find Finder) {
	core.RegisterFXOptionFunc(func(node core.FXNodeInfo) ([]fx.Option, error) {
		return append(node.FXOptions, fx.Decorate(func(n parts) provider.KeyChanFunc {
			if n.Known == nil {
				return nil
			}
			return both(find, n.Repo.Datastore(), n.Known)
		})), nil
	})
}

// parts are those of a node of Kubo's.
type parts struct {
	fx.In
	Repo  repo.Repo
	Known provider.KeyChanFunc `optional:"true"` // a node that announces nothing has none
}

// both lists what is found, then what is known. What cannot be found now is left to the next round.
func both(find Finder, store ds.Datastore, known provider.KeyChanFunc) provider.KeyChanFunc {
	return func(ctx context.Context) (<-chan cid.Cid, error) {
		found, err := find(ctx, store)
		if err != nil && ctx.Err() != nil {
			return nil, err
		}
		rest, err := known(ctx)
		if err != nil {
			return nil, err
		}
		all := make(chan cid.Cid)
		go func() {
			defer close(all)
			for _, c := range found {
				if !send(ctx, all, c) {
					return
				}
			}
			for c := range rest { // ends with ctx
				if !send(ctx, all, c) {
					return
				}
			}
		}()
		return all, nil
	}
}

// Allowed reports whether a CID may be announced. An identity CID contains its block, which
// for the pin of MFS is the link to all of a node's files, and no node needs a provider for it.
func Allowed(c cid.Cid) bool { return c.Prefix().MhType != multihash.IDENTITY }

// send passes on a CID that may be announced, and reports whether to continue.
func send(ctx context.Context, to chan<- cid.Cid, c cid.Cid) bool {
	if !Allowed(c) {
		return true
	}
	select {
	case to <- c:
		return true
	case <-ctx.Done():
		return false
	}
}

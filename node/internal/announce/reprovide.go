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

	"github.com/holdfast-ipfs/holdfast/internal/denylist"
)

// A Finder lists, from a repository's datastore, CIDs to announce in addition to Kubo's own.
type Finder func(context.Context, ds.Datastore) ([]cid.Cid, error)

// RegisterReprovider adds the CIDs from find to every reprovide cycle. Without it, Kubo announces
// only its own pins or blocks after a restart or in a new cycle. Call it from an init function; it
// applies to all nodes in the process. denied returns what the node of a repository omits, or nil.
func RegisterReprovider(find Finder, denied func(repo.Repo) *denylist.Lists) {
	core.RegisterFXOptionFunc(func(node core.FXNodeInfo) ([]fx.Option, error) {
		return append(node.FXOptions, fx.Decorate(func(n providerDeps) provider.KeyChanFunc {
			if n.Known == nil {
				return nil
			}
			return concatKeys(find, n.Repo.Datastore(), n.Known, denied(n.Repo))
		})), nil
	})
}

type providerDeps struct {
	fx.In
	Repo  repo.Repo
	Known provider.KeyChanFunc `optional:"true"` // nil if the node does not announce
}

// concatKeys lists the CIDs from find and then Kubo's. If find fails, its CIDs wait for the next cycle.
func concatKeys(find Finder, store ds.Datastore, known provider.KeyChanFunc, denied *denylist.Lists) provider.KeyChanFunc {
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
				if !isDenied(denied, c) && !send(ctx, all, c) {
					return
				}
			}
			for c := range rest { // closed when ctx ends
				if !isDenied(denied, c) && !send(ctx, all, c) {
					return
				}
			}
		}()
		return all, nil
	}
}

// Allowed reports whether a CID may be announced. Identity CIDs may not: they need no provider, and
// they contain their block, so the one that pins MFS would reveal the link to all of a node's files.
func Allowed(c cid.Cid) bool { return c.Prefix().MhType != multihash.IDENTITY }

// send sends c if it may be announced, and reports whether to continue.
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

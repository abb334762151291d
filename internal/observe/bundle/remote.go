package bundle

import (
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Remote calls other peers.
type Remote interface {
	DebugFiles(ctx context.Context, to peer.ID, profile time.Duration) Files
	ID(ctx context.Context, to peer.ID) (api.ID, error)
	Workers(ctx context.Context, to peer.ID) (api.PeerWorkers, error)
}

// Fetch returns the files of another peer. For one of an earlier release, it returns what that can
// tell, and then the error.
func Fetch(ctx context.Context, remote Remote, id peer.ID, profile time.Duration) Files {
	older := Read(ctx,
		JSON("id.json", func(ctx context.Context) (api.ID, error) { return remote.ID(ctx, id) }),
		JSON("workers.json", func(ctx context.Context) (api.PeerWorkers, error) { return remote.Workers(ctx, id) }))
	return func(yield func(api.BundleFile, error) bool) {
		for file, err := range remote.DebugFiles(ctx, id, profile) {
			if api.CodeOf(err) == api.CodeUnsupported {
				for file := range older {
					if !yield(file, nil) {
						return
					}
				}
			}
			if !yield(file, err) {
				return
			}
		}
	}
}

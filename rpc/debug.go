package rpc

import (
	"context"
	"iter"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

const serviceDebug = "Debug"

// DebugFiles streams a peer's files for a debug bundle. A peer of an earlier version returns CodeUnsupported.
func (c *Client) DebugFiles(ctx context.Context, to peer.ID, profile time.Duration) iter.Seq2[api.BundleFile, error] {
	// The peer may be overloaded, so it gets more time than usual.
	return frames(ctx, c, to, serviceDebug, "Files", api.BundleRequest{Profile: profile}, 2*idleTimeout, noDebugFiles)
}

func noDebugFiles(yield func(api.BundleFile, error) bool) {
	yield(api.BundleFile{}, api.Errorf(api.CodeUnsupported, "the peer runs an earlier release, which sends no profiles, settings or metrics; upgrade it"))
}

type debugService struct {
	files func(context.Context, time.Duration) iter.Seq2[api.BundleFile, error]
}

// Files sends each file in a frame of its own.
func (s *debugService) Files(ctx context.Context, in <-chan api.BundleRequest, out chan<- Frame[api.BundleFile]) error {
	return sendWeightedFrames(ctx, func(api.BundleFile) int { return 1 }, 1, in, out,
		func(ctx context.Context, req api.BundleRequest) iter.Seq2[api.BundleFile, error] {
			if s.files == nil {
				return noDebugFiles
			}
			return s.files(ctx, req.Profile)
		})
}

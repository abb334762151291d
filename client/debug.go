package client

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// bundleAttempts is how often DebugBundle asks, because a load balancer may choose an older peer.
const bundleAttempts = 6

// DebugBundle downloads a zip archive with the profiles, redacted settings and state of the peers. Its file
// api.BundleManifestFile lists what is missing. It needs the scope admin, and no leader.
func (c *Client) DebugBundle(ctx context.Context, req api.BundleRequest) (io.ReadCloser, error) {
	k, err := callOf(ops.DebugBundle, req)
	if err != nil {
		return nil, err
	}
	// A query for capabilities could reach another peer than the request. The route refuses unknown parameters.
	k.optional = slices.Collect(maps.Keys(k.query))
	for attempt := 1; ; attempt++ {
		last := attempt == bundleAttempts
		k.recent = last // only then tell a missing route from a missing peer
		download, err := c.download(ctx, k, false)
		if last || !errors.Is(err, api.ErrNotFound) && api.CodeOf(err) != api.CodeUnsupported {
			return download.ReadCloser, err
		}
	}
}

package client

import (
	"context"
	"io"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// DebugBundle downloads a zip archive with the profiles, redacted settings and state of the peers. Its file
// api.BundleManifestFile lists what is missing. It needs the scope admin, and no leader.
func (c *Client) DebugBundle(ctx context.Context, req api.BundleRequest) (io.ReadCloser, error) {
	return downloadRecent(ctx, c.sender, ops.DebugBundle, req)
}

package client

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Now returns the time on which the cluster's peers agree. Compute expiry times from it, so that they
// do not depend on this machine's clock. With an older peer it returns this machine's time.
func (c *Client) Now(ctx context.Context) (time.Time, error) {
	peer, err := c.Capabilities(ctx)
	if errors.Is(err, api.ErrNotFound) || err == nil && peer.Time.IsZero() {
		return time.Now(), nil
	}
	return peer.Time, err
}

package client

import (
	"cmp"
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// healthCheckTimeout is how long CheckHealth waits for each peer if Config.Timeout is 0. A peer
// that works answers within three seconds.
const healthCheckTimeout = 6 * time.Second

// CheckHealth returns a verdict on the entire cluster, for which the peer contacts all others. A
// cluster that is not healthy is not an error. It needs the scope metrics.
func (c *Client) CheckHealth(ctx context.Context) (api.Verdict, error) {
	config := c.config
	config.Timeout = cmp.Or(config.Timeout, healthCheckTimeout)
	return invoke(ctx, c.derive(config).sender, ops.CheckHealth, true)
}

// Overview returns the cluster's health, peers, capacity, replica counts and recent history. It
// is cheap for a pinset of any size, and needs the scope metrics.
func (c *Client) Overview(ctx context.Context, history api.HistoryRange) (api.Overview, error) {
	return invoke(ctx, c.sender, ops.Overview, history)
}

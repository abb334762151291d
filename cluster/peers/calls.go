package peers

import (
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// Ask runs call unless the member is unreachable, and records a timeout. A fast failure is not
// recorded, because repeating it costs little.
func (c *Peers) Ask(ctx context.Context, member peer.ID, call func() error) error {
	if err := c.Reachable(member); err != nil {
		return err
	}
	asked := time.Now()
	err := call()
	c.Unanswered(ctx, member, asked, err)
	return err
}

// Unanswered records a timeout if a call that started at asked failed after nearly the full Timeout.
func (c *Peers) Unanswered(ctx context.Context, member peer.ID, asked time.Time, err error) {
	if api.CodeOf(err) == api.CodeUnavailable && ctx.Err() != context.Canceled && time.Since(asked) >= c.deps.Timeout*9/10 {
		c.deps.Health.Failed(member, sickness.Calls)
	}
}

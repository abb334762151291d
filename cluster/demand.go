package cluster

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A client that asks for the status of one pin is usually waiting for it. The peers that it asks
// therefore demand their log entries, which a learner of a busy cluster otherwise gets in batches.

// Status fetches a pin's status from its holders; see asking.Statuses.Status.
func (c *Cluster) Status(ctx context.Context, id api.Cid, local bool) (api.GlobalPinInfo, error) {
	c.demand()
	return c.Statuses.Status(ctx, id, local)
}

// LocalStatus returns this peer's status for a pin.
func (c *Cluster) LocalStatus(ctx context.Context, id api.Cid) (api.PinInfo, error) {
	c.demand()
	return c.Local.LocalStatus(ctx, id)
}

func (c *Cluster) demand() {
	if c.deps.Demand != nil {
		c.deps.Demand()
	}
}

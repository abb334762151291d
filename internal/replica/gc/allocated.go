package gc

import (
	"cmp"
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
)

// Allocated calls visit, until it returns false, with the pins of this peer that GC must wait for after the block
// database has gone back. It omits those that the database never had. On a nearly full disk, where no pin can be fetched
// again, it also omits those that another holder has. It fails if this peer's pinset may differ from the cluster's.
// It returns the pinset's index before the listing.
func (c *Coordinator) Allocated(ctx context.Context, visit func(api.Pin) bool) (index uint64, _ error) {
	if err := checkCurrent(ctx, c.deps.Cluster); err != nil {
		return 0, err
	}
	index = c.deps.Pinset.Applied()
	return index, c.eachAllocated(ctx, visit)
}

func (c *Coordinator) eachAllocated(ctx context.Context, visit func(api.Pin) bool) error {
	full, err := nearlyFull(ctx, c.deps.Node)
	if err != nil {
		return err
	}
	var batch []api.Pin
	flush := func() (more bool) {
		if full {
			batch = c.withoutReplicated(ctx, batch)
		}
		more = !slices.ContainsFunc(batch, func(pin api.Pin) bool { return !visit(pin) })
		batch = batch[:0]
		return more
	}
	for pin, err := range c.deps.Pinset.Pins(api.PinFilter{}) {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if !pin.AllocatedTo(c.deps.Self) {
			continue
		}
		if never, err := c.deps.NeverStored(pin.Cid.Cid); err != nil {
			return err
		} else if never {
			continue
		}
		if batch = append(batch, pin); len(batch) == batchSize && !flush() {
			break
		}
	}
	flush()
	return c.deps.MayDelete(ctx)
}

// withoutReplicated removes the pins that are incomplete here and of which another holder reports a complete copy.
func (c *Coordinator) withoutReplicated(ctx context.Context, pins []api.Pin) []api.Pin {
	ask, self := statusquery.Over(c.deps.Cluster), c.deps.Self.String()
	here, replicated := map[api.Cid]bool{}, map[api.Cid]bool{}
	for _, info := range ask.LocalHoldings(ctx, pins...) {
		here[info.Cid] = copies.In(info).Any(func(h copies.Holder) bool { return h.Peer == self && h.Complete() })
	}
	missing := slices.DeleteFunc(slices.Clone(pins), func(pin api.Pin) bool { return here[pin.Cid] })
	for _, info := range ask.Holdings(ctx, missing...) {
		replicated[info.Cid] = copies.In(info).Any(func(h copies.Holder) bool { return h.Peer != self && h.Complete() })
	}
	return slices.DeleteFunc(pins, func(pin api.Pin) bool { return replicated[pin.Cid] })
}

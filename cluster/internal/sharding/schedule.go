package sharding

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// reviewPins passes changed options down to the shards, and ends the conversions that are complete. aligned has,
// for each layout, the revision of the pin whose options its shards have.
func (l *Leader) reviewPins(ctx context.Context, aligned map[string]uint64) (failed error) {
	var due []api.Pin
	l.unbuiltBytes = 0
	exists := map[string]bool{}
	for pin, err := range l.State.ShardedPins() {
		if err != nil {
			return err
		}
		exists[pin.Sharding.Layout], exists[pin.Sharding.Target().Layout] = true, true
		if pin.Sharding.State == api.ShardsBuilding {
			l.unbuiltBytes += pin.Sharding.Bytes
		}
		if aligned[pin.Sharding.Layout] != pin.Revision || !pin.RootOnly() || !pin.Sharding.Target().Complete() || exceedsLimit(pin) || mayLackParity(pin) {
			due = append(due, pin)
		}
	}
	maps.DeleteFunc(aligned, func(layout string, _ uint64) bool { return !exists[layout] })
	maps.DeleteFunc(l.unreadable, func(layout string, _ time.Time) bool { return !exists[layout] })
	maps.DeleteFunc(l.onlyForm, func(layout string, _ time.Time) bool { return !exists[layout] })
	maps.DeleteFunc(l.holderDown, func(layout string, _ time.Time) bool { return !exists[layout] })
	for _, pin := range due {
		if layout := pin.Sharding.Layout; aligned[layout] != pin.Revision {
			align := func(ctx context.Context, id api.Cid) error { return l.align(ctx, id, pin) }
			err := l.eachShard(ctx, layout, align)
			if next := pin.Sharding.Next; err == nil && next != nil {
				err = l.eachShard(ctx, next.Layout, align)
			}
			if err == nil {
				aligned[layout] = pin.Revision
			} else if !errors.Is(err, api.ErrConflict) {
				failed = cmp.Or(failed, err)
			}
		}
		failed = cmp.Or(failed, l.advance(ctx, pin))
	}
	return failed
}

// align gives a shard the options of its pin. The holders stay, and repair adds, moves or removes copies.
func (l *Leader) align(ctx context.Context, id api.Cid, root api.Pin) error {
	shard, exists, err := l.State.Get(id.Cid)
	options := inherit(shard, root.PinOptions)
	if err == nil && root.IsEverywhere() && shard.Stripe == nil { // the claims that name a number of replicas still get it
		var claims []api.Claim
		claims, err = l.State.ClaimsOn(root.Cid.Cid)
		for _, claim := range claims {
			options.ReplicationFactorMin = max(options.ReplicationFactorMin, claim.Options.ReplicationFactorMin)
			options.ReplicationFactorMax = max(options.ReplicationFactorMax, claim.Options.ReplicationFactorMax)
		}
	}
	if err == nil && exists && !options.Same(shard.PinOptions) {
		_, err = l.Pins.Pin(ctx, api.PinRequest{Cid: id, Options: options, Allocations: shard.Allocations, Revision: shard.Revision, Reallocate: true})
	}
	return err
}

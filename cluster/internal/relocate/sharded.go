package relocate

import (
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
)

// holdersStatus returns the status of a poll with the holders' own reports. The watcher's status of a sharded
// pin also depends on its shards, which move separately.
func (r *Relocator) holdersStatus(ctx context.Context, u watch.Update) (api.GlobalPinInfo, error) {
	if u.Pin.Sharding == nil {
		return u.Status, nil
	}
	for _, info := range r.Ask.Holdings(ctx, u.Pin) {
		info.Sharding = &api.ShardStatus{Sharding: *u.Pin.Sharding} // for Account
		return info, nil
	}
	return api.GlobalPinInfo{}, api.Errorf(api.CodeUnavailable, "the holders of %s could not be asked; the move is retried", u.Pin.Cid)
}

// gainsNothingByWaiting reports whether a root has failed for a reason that its leaving holders cannot cure:
// the blocks that they report are in shards.
func gainsNothingByWaiting(pin *api.Pin, others, leaving []api.PinInfoShort) bool {
	if !pin.RootOnly() {
		return false
	}
	failed := func(short api.PinInfoShort) bool { return copies.StateOf(short) == copies.Failed }
	if pin.Sharding.Complete() {
		return !slices.ContainsFunc(others, func(short api.PinInfoShort) bool { return !failed(short) && copies.StateOf(short) != copies.Complete })
	}
	for _, short := range others {
		if slices.ContainsFunc(leaving, func(from api.PinInfoShort) bool { return !short.HasShallowCopiesOf(from) }) {
			return false
		}
	}
	// After any other failure, the next attempt may need a leaving holder as its source.
	ofContent := []api.PinReason{api.ReasonNoProviders, api.ReasonIncomplete, api.ReasonUndecodable, api.ReasonTooLarge}
	return slices.ContainsFunc(slices.Concat(others, leaving), func(short api.PinInfoShort) bool {
		return failed(short) && slices.Contains(ofContent, short.Reason)
	})
}

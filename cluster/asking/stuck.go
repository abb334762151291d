package asking

import (
	"context"
	"iter"
	"maps"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// statusStuck is StatusAll for a filter that includes api.StatusStuck. That is a property of all
// holders of a pin together, so every status is read and the filter is applied here.
func (c *Statuses) statusStuck(ctx context.Context, q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	return func(yield func(api.GlobalPinInfo, error) bool) {
		if q.Local {
			yield(api.GlobalPinInfo{}, api.Errorf(api.CodeInvalid, "the filter 'stuck' needs the status of every holder and cannot be combined with 'local'"))
			return
		}
		all, sent := q, 0
		all.Filter, all.Limit = api.StatusUndefined, 0
		for info, err := range c.StatusAll(ctx, all) {
			if err != nil {
				yield(api.GlobalPinInfo{}, err)
				return
			}
			shown := q.Filter
			if c.isStuck(info) {
				shown |= unfinished | api.StatusClusterError | api.StatusPinned
				addRemovedHolders(info)
			}
			maps.DeleteFunc(info.PeerMap, func(_ string, short api.PinInfoShort) bool { return !short.Status.Match(shown) })
			if len(info.PeerMap) == 0 {
				continue
			}
			if sent++; !yield(info, nil) || sent == q.Limit {
				return
			}
		}
	}
}

// isStuck is false for a CID that is not in the pinset.
func (c *Statuses) isStuck(info api.GlobalPinInfo) bool {
	if !info.Stuck(time.Now()) {
		return false
	}
	_, exists := c.pinOf(info.Cid)
	return exists
}

// addRemovedHolders adds a status for each holder that is no longer a member.
func addRemovedHolders(info api.GlobalPinInfo) {
	for _, id := range info.Allocations {
		if _, member := info.PeerMap[id.String()]; !member {
			info.PeerMap[id.String()] = api.PinInfoShort{Status: api.StatusClusterError, Timestamp: time.Now(), Error: "the peer was removed from the cluster"}
		}
	}
}

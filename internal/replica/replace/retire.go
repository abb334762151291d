package replace

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
)

// Unpinner removes pins for the caller in the context.
type Unpinner interface {
	Unpin(context.Context, api.UnpinRequest) (api.PinResult, error)
}

// Cluster removes pins and asks their holders.
type Cluster interface {
	Unpinner
	Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
}

// Request names two versions, each with the options that the caller gave it.
type Request struct {
	Old, Next api.Pin
	Claim     *string // the key of both claims; nil means all claims on Old, and the primary one on Next
	NextKey   string  // if set, the key of the claim on Next instead of Claim
	Force     bool    // retire Old even if it is protected

	// series means that more versions follow. Below api.FallbackSince they would accumulate while a member is down.
	series bool
	// kept, if its CID is defined, is an older version whose removal has just been postponed.
	kept api.Pin
}

// unpin returns the request that removes Old at once, unless it has changed.
func (r Request) unpin() api.UnpinRequest {
	return api.UnpinRequest{Cid: r.Old.Cid, Claim: r.Claim, Revision: r.Old.Revision, Force: r.Force}
}

// record returns the request that leaves the removal of Old to the leader.
func (r Request) record() api.UnpinRequest {
	req := r.unpin()
	req.After, req.Fallback = &api.ClaimID{Cid: r.Next.Cid}, true
	if r.Claim != nil {
		req.After.Key = cmp.Or(r.NextKey, *r.Claim)
	}
	return req
}

// Outcome is the result of Retire.
type Outcome int

// The outcomes of Retire. Only clusters below api.FallbackSince have Postponed and Removed.
const (
	Postponed Outcome = iota // nothing has changed; call again later
	Recorded                 // the leader will remove the old version
	Removed                  // the old version is gone
)

// Retire has Old removed once Next has enough copies. Old stays if it is pinned again, or if Next is removed first.
// Repeating a request writes nothing. Errors: conflict, if Old has changed or Next is gone; not_found; protected.
func Retire(ctx context.Context, cluster Cluster, r Request) (Outcome, error) {
	switch _, err := cluster.Unpin(ctx, r.record()); {
	case err == nil:
		return Recorded, nil
	case api.CodeOf(err) == api.CodeUnsupported:
		return retireHeld(ctx, cluster, r)
	default:
		return Postponed, err
	}
}

// Record is Retire for a caller that will not call again. req.After must have its first copies already, because
// below api.FallbackSince the old version goes with it. It needs api.NamespacesSince.
func Record(ctx context.Context, cluster Unpinner, req api.UnpinRequest) (api.PinResult, error) {
	req.Fallback = true
	result, err := cluster.Unpin(ctx, req)
	if req.Fallback = false; api.CodeOf(err) == api.CodeUnsupported {
		return cluster.Unpin(ctx, req)
	}
	return result, err
}

// Lookup reads the caller's pin of a CID from this peer's pinset. The error is api.ErrNotFound if there is none.
type Lookup func(context.Context, api.Cid) (api.Pin, error)

// removalPoll is the longest pause between two reads of AwaitRemoval.
const removalPoll = 25 * time.Millisecond

// AwaitRemoval waits up to timeout for replaced pins to go, and reports whether they have. It asks no holder.
func AwaitRemoval(ctx context.Context, lookup Lookup, timeout time.Duration, old ...api.Cid) bool {
	return within(ctx, timeout, removalPoll, func() bool {
		for ; len(old) > 0; old = old[1:] {
			if _, err := lookup(ctx, old[0]); !errors.Is(err, api.ErrNotFound) {
				return false
			}
		}
		return true
	})
}

// within calls step, at least once, until it returns true or timeout has passed. It returns the last result.
func within(ctx context.Context, timeout, longestPause time.Duration, step func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return watch.Repeat(ctx, longestPause, func() (bool, error) { return step(), nil }) == nil
}

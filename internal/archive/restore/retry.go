package restore

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// retryTime is how long a request is repeated after its first failure. It covers an election, and the
// restart of a peer.
const retryTime = 2 * time.Minute

func isTransient(code api.Code) bool {
	return slices.Contains([]api.Code{api.CodeNoLeader, api.CodeUnavailable, api.CodeUnknownOutcome, api.CodeRateLimited}, code)
}

// retry calls request until it succeeds, fails for good, or retryTime has passed.
func retry(ctx context.Context, request func() error) error {
	var since time.Time
	for delay := backoff.New(100*time.Millisecond, 5*time.Second); ; {
		err := request()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if since.IsZero() {
			since = time.Now()
		}
		if err == nil || !isTransient(api.CodeOf(err)) || time.Since(since) > retryTime {
			return err
		}
		if !delay.Wait(ctx) {
			return context.Cause(ctx)
		}
	}
}

// change is retry for a batch, which it also repeats if one of its items may succeed later.
func (r *run) change(ctx context.Context, request func() (api.RestoreResult, error)) (result api.RestoreResult, _ error) {
	var changed uint64
	err := retry(ctx, func() (err error) {
		result, err = request()
		changed += result.Changed
		if i := slices.IndexFunc(result.Failed, func(f api.RestoreFailure) bool { return isTransient(f.Reason) }); i >= 0 {
			return &api.Error{Code: result.Failed[i].Reason, Message: result.Failed[i].Message}
		}
		return err
	})
	stored := result.Changed + result.Unchanged
	result.Changed = min(changed, stored)
	result.Unchanged = stored - result.Changed
	return result, err
}

// check returns the state of those CIDs that the cluster pins or denies.
func (r *run) check(ctx context.Context, cids []api.Cid) (map[api.Cid]api.RestoreState, error) {
	states := map[api.Cid]api.RestoreState{}
	for some := range slices.Chunk(cids, groupPins) {
		err := retry(ctx, func() error {
			found, err := r.cluster.RestoreCheck(ctx, some)
			for _, state := range found {
				states[state.Cid] = state
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return states, nil
}

package client

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// unreachableGrace is how long WaitFor tolerates unreachable peers that it needs.
const unreachableGrace = 15 * time.Second

// WaitFor polls the status of a CID until it is target on limit peers, and returns the last status.
// It polls immediately and then every interval, or every second if interval is 0 or the peer limits
// the request rate.
//
// Peers with status remote do not count. A limit of 0, or above the number of remaining peers,
// means all of them. WaitFor fails when too few peers can still reach the target. It gives up on a
// peer after two consecutive results with pin_error or unpin_error (the first may predate the
// awaited request), or after 15 seconds of being unreachable. If ctx ends first, the error matches
// ctx.Err().
func (c *Client) WaitFor(ctx context.Context, id api.Cid, target api.TrackerStatus, limit int, interval time.Duration) (api.GlobalPinInfo,
	error) {
	if interval <= 0 {
		interval = time.Second
	}
	var last api.GlobalPinInfo
	var unreachableSince time.Time
	failedBefore := false
	for {
		status, err := c.Status(ctx, id, false)
		if ctx.Err() != nil {
			return last, waitEnded(ctx, id, target, last)
		}
		if api.CodeOf(err) == api.CodeRateLimited { // polling can exceed the namespace's request rate limit
			if !backoff.Sleep(ctx, max(interval, time.Second)) {
				return last, waitEnded(ctx, id, target, last)
			}
			continue
		}
		if err != nil {
			return last, err
		}
		last = status
		v := evaluateStatus(status, target, limit)
		switch {
		case v.reached:
			return status, nil
		case v.failed && failedBefore:
			return status, api.Errorf(api.CodeUnavailable, "%s cannot become %s: %s", id, target, strings.Join(v.reasons, "; "))
		case !v.unreachable:
			unreachableSince = time.Time{}
		case unreachableSince.IsZero():
			unreachableSince = time.Now()
		case time.Since(unreachableSince) > unreachableGrace:
			return status, api.Errorf(api.CodeUnavailable, "%s cannot become %s: %s", id, target, strings.Join(v.reasons, "; "))
		}
		failedBefore = v.failed
		if !backoff.Sleep(ctx, interval) {
			return last, waitEnded(ctx, id, target, last)
		}
	}
}

func waitEnded(ctx context.Context, id api.Cid, target api.TrackerStatus, last api.GlobalPinInfo) error {
	var now []string
	for _, p := range last.PeerMap {
		if p.Status == api.StatusRemote {
			continue
		}
		now = append(now, p.PeerName+" "+p.Status.String())
	}
	slices.Sort(now)
	return api.Errorf(api.CodeUnavailable, "%s is not %s yet (%s): %w", id, target, strings.Join(now, ", "),
		contextError{context.Cause(ctx), ctx.Err()})
}

// contextError prints a context's cause and matches both the cause and its Err.
type contextError struct{ cause, err error }

func (w contextError) Error() string   { return w.cause.Error() }
func (w contextError) Unwrap() []error { return []error{w.cause, w.err} }

// waitState is how far a pin's status is from the target that WaitFor waits for.
type waitState struct {
	reached     bool
	failed      bool     // too many peers have failed
	unreachable bool     // too few peers are reachable
	reasons     []string // one per failed or unreachable peer
}

func evaluateStatus(status api.GlobalPinInfo, target api.TrackerStatus, limit int) waitState {
	var v waitState
	involved, atTarget, broken, silent := 0, 0, 0, 0
	for id, p := range status.PeerMap {
		if p.Status == api.StatusRemote {
			continue
		}
		involved++
		switch {
		case p.Status.Match(target):
			atTarget++
		case p.Status == api.StatusClusterError:
			silent++
		case p.Status == api.StatusPinError || p.Status == api.StatusUnpinError:
			broken++
		default:
			continue
		}
		if !p.Status.Match(target) {
			v.reasons = append(v.reasons, fmt.Sprintf("%s (%s): %s: %s", p.PeerName, id, p.Status, p.Error))
		}
	}
	slices.Sort(v.reasons)
	need := involved
	if limit > 0 {
		need = min(limit, involved)
	}
	if involved == 0 {
		// No peer has a status for the CID. That is success only when waiting for an unpin.
		v.reached = target.Match(api.StatusUnpinned)
		return v
	}
	v.reached = atTarget >= need
	v.failed = !v.reached && involved-broken < need
	v.unreachable = !v.reached && involved-broken-silent < need
	return v
}

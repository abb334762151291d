package pinwait

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// unreachableGrace is how long a wait tolerates unreachable peers that it needs, or a peer that is behind and
	// has yet to see the awaited change.
	unreachableGrace = 15 * time.Second
	// nodeGrace is how long a wait tolerates that the IPFS nodes that it needs are down. It covers their restart.
	nodeGrace = time.Minute
	// undoneGrace is how long a change that a wait has seen must be absent before it counts as undone.
	undoneGrace = 3 * time.Second
)

// Pin is a pin to wait for.
type Pin struct {
	Cid api.Cid
	// Limit is the number of peers that must reach the target. Peers with status remote do not count. A
	// limit below 1, or above the number of remaining peers, means all of them.
	Limit int
	// Minimum, if positive and below Limit, is the number of peers whose errors end the wait at once. The others may
	// retry or be replaced, and get as long as unreachable peers.
	Minimum int
	// Anticipated means that the pin or unpin may not have been requested yet, so the wait does not fail before it
	// has seen it.
	Anticipated bool

	seen             bool // the pinset has had the awaited change
	failedBefore     bool
	unreachableSince time.Time
	nodesDownSince   time.Time
	undoneSince      time.Time
}

// observe reports whether status has reached target, or returns an error if it cannot. It gives up on a
// peer after two consecutive errors, because the first may predate the awaited request, or after
// unreachableGrace or nodeGrace.
func (p *Pin) observe(status api.GlobalPinInfo, target api.TrackerStatus) (reached bool, _ error) {
	v := p.evaluate(status, target)
	unreachable, nodesDown := lasted(&p.unreachableSince, v.unreachable), lasted(&p.nodesDownSince, v.nodesDown)
	if v.failed && p.failedBefore || unreachable > unreachableGrace || nodesDown > nodeGrace {
		return false, api.Errorf(api.CodeUnavailable, "%s cannot become %s: %s", p.Cid, target, strings.Join(v.reasons, "; "))
	}
	p.failedBefore = v.failed
	if v.reached {
		return true, nil
	}
	return false, p.checkUndone(status, target)
}

// lasted returns how long a condition has held, and keeps its start in since.
func lasted(since *time.Time, holds bool) time.Duration {
	if !holds {
		*since = time.Time{}
		return 0
	}
	if since.IsZero() {
		*since = time.Now()
	}
	return time.Since(*since)
}

// checkUndone returns an error if the pinset has lacked the awaited change for some time: a pin was removed or has
// expired, or an unpinned CID is pinned again.
func (p *Pin) checkUndone(status api.GlobalPinInfo, target api.TrackerStatus) error {
	var undone *api.Error
	switch exists := !status.Created.IsZero(); {
	case target == api.StatusUnpinned && exists:
		undone = api.Errorf(api.CodeConflict, "%s cannot become %s: it was pinned again, or another request keeps it", p.Cid, target)
	case target == api.StatusPinned && !exists &&
		!copies.In(status).Any(func(h copies.Holder) bool { return h.State() != copies.Releasing && h.State() != copies.Unreachable }):
		undone = api.Errorf(api.CodeNotFound, "%s cannot become %s: it was unpinned or has expired", p.Cid, target)
	}
	grace := unreachableGrace
	if p.seen {
		grace = undoneGrace
	}
	switch {
	case undone == nil:
		p.seen, p.undoneSince = true, time.Time{}
	case p.Anticipated && !p.seen:
	case p.undoneSince.IsZero():
		p.undoneSince = time.Now()
	case time.Since(p.undoneSince) > grace:
		return undone
	}
	return nil
}

// One calls poll at once and then every interval until the pin reaches target, and returns the last
// status. It fails when too few peers can still reach the target, or the change was undone. If ctx ends first, the error matches
// ctx.Err().
func One(ctx context.Context, pin Pin, target api.TrackerStatus, interval time.Duration,
	poll func() (api.GlobalPinInfo, error)) (api.GlobalPinInfo, error) {
	var last api.GlobalPinInfo
	for {
		status, err := poll()
		pause := interval
		switch {
		case ctx.Err() != nil:
			return last, waitEnded(ctx, pin.Cid, target, last)
		case api.CodeOf(err) == api.CodeRateLimited: // polling can exceed the namespace's request rate limit
			pause = max(interval, time.Second)
		case err != nil:
			return last, err
		default:
			last = status
			if reached, err := pin.observe(status, target); reached || err != nil {
				return status, err
			}
		}
		if !backoff.Sleep(ctx, pause) {
			return last, waitEnded(ctx, pin.Cid, target, last)
		}
	}
}

func waitEnded(ctx context.Context, id api.Cid, target api.TrackerStatus, last api.GlobalPinInfo) error {
	var now []string
	for _, p := range copies.In(last).Holders() {
		now = append(now, p.PeerName+" "+p.Trusted().String())
	}
	slices.Sort(now)
	return api.Errorf(api.CodeUnavailable, "%s is not %s yet (%s): %w", id, target, strings.Join(now, ", "),
		contextError{context.Cause(ctx), ctx.Err()})
}

// contextError prints a context's cause and matches both the cause and its Err.
type contextError struct{ cause, err error }

func (w contextError) Error() string   { return w.cause.Error() }
func (w contextError) Unwrap() []error { return []error{w.cause, w.err} }

// waitState is how far a pin's status is from the target that is awaited.
type waitState struct {
	reached     bool
	failed      bool     // too many peers have failed
	unreachable bool     // too few peers are reachable
	nodesDown   bool     // too few peers have a working IPFS node
	reasons     []string // one per failed or unreachable peer
}

func (p *Pin) evaluate(status api.GlobalPinInfo, target api.TrackerStatus) waitState {
	var v waitState
	involved, atTarget, broken, silent, noNode := 0, 0, 0, 0, 0
	for _, h := range copies.In(status).Holders() {
		involved++
		switch {
		case h.Trusted().Match(target):
			atTarget++
			continue
		case h.State() == copies.Unreachable, h.State() == copies.Unproven: // repair may replace either
			silent++
		case h.Status == api.StatusPinError || h.Status == api.StatusUnpinError:
			broken++
		case h.Reason == api.ReasonNodeDown && h.State() == copies.Waiting:
			noNode++
		default:
			continue
		}
		v.reasons = append(v.reasons, fmt.Sprintf("%s (%s): %s: %s", h.PeerName, h.Peer, h.Trusted(), h.Problem()))
	}
	slices.Sort(v.reasons)
	need := involved
	if p.Limit > 0 {
		need = min(p.Limit, involved)
	}
	least := need
	if p.Minimum > 0 {
		least = min(p.Minimum, need)
	}
	if involved == 0 {
		// No peer has a status for the CID. That is success only when waiting for an unpin.
		v.reached = target.Match(api.StatusUnpinned)
		return v
	}
	v.reached = atTarget >= need
	v.failed = !v.reached && involved-broken < least
	// A lost holder stays allocated until its replacement has fetched the pin.
	replacing := target == api.StatusPinned && (atTarget > 0 || involved-broken-silent >= least) && atTarget+broken+silent < involved
	v.unreachable = !v.reached && involved-broken-silent < need && !replacing
	working := involved - broken - silent - noNode
	v.nodesDown = noNode > 0 && working < need && (atTarget == 0 && working < least || atTarget == working)
	return v
}

package writeack

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

const (
	// failureMemory is how long a peer that failed is not chosen again. The leader marks a dead
	// peer down sooner than that.
	failureMemory = 10 * time.Second
	// declineWait is how long a peer may report pin_error before the pin is given to another. The error
	// may be older than the write, and the leader moves a replica off a full peer automatically.
	declineWait = 2 * time.Second
	// disagreementWait is how long to wait for an unreachable or failing holder that the leader
	// considers up, when no peer can replace it. The write then fails. Unexpected errors of the leader are retried as long.
	disagreementWait = 20 * time.Second
	// retryInterval separates two requests for more holders.
	retryInterval = 250 * time.Millisecond
)

// Allocator returns the peers that a pin with the given options would be allocated to now.
type Allocator interface {
	Allocate(ctx context.Context, options api.PinOptions) (api.Placement, error)
}

// Spares returns peers that can take a pin, other than its working and its failed holders: enough
// to reach its wanted copies, if there are that many. The replication factors of options must be resolved.
// stillUp are the failed peers that the leader considers up.
func Spares(ctx context.Context, allocator Allocator, options api.PinOptions,
	working, failed []peer.ID) (spares, stillUp []peer.ID, err error) {
	// The queries ask for more peers than the pin gets, which the quota of the caller's namespace may forbid.
	ctx = caller.Self(ctx)
	missing := options.WantedCopies() - len(working)
	everywhere := options.ReplicationFactorMin == api.Everywhere
	offered := 0
	allocate := func(minimum int) error {
		query := api.PinOptions{Mode: options.Mode, Require: options.Require, Avoid: options.Avoid, SpreadBy: options.SpreadBy,
			ReplicationFactorMin: minimum, ReplicationFactorMax: max(minimum, len(working)+len(failed)+missing)}
		if everywhere {
			query.ReplicationFactorMax = api.Everywhere
		}
		placement, err := allocator.Allocate(ctx, query)
		if code := api.CodeOf(err); code == api.CodeNotEnoughPeers || code == api.CodeNoSpace {
			return nil
		} else if err != nil {
			return err
		}
		offered, spares, stillUp = len(placement.Peers), nil, nil
		for _, id := range placement.Peers {
			switch {
			case slices.Contains(failed, id):
				stillUp = append(stillUp, id)
			case !slices.Contains(working, id):
				spares = append(spares, id)
			}
		}
		return nil
	}
	if err := allocate(options.ReplicationFactorMin); err != nil || len(spares) >= missing || everywhere || offered == 0 {
		return spares, stillUp, err
	}
	// A higher minimum makes the leader wait for the reports of peers that are starting, or that it has
	// not heard from since its election. But it also offers peers that violate the pin's tags, which
	// may be used only to reach the pin's own minimum.
	before := offered
	if err := allocate(offered + 1); err != nil || offered == before || len(working) < required(options) {
		return spares, stillUp, err
	}
	err = allocate(options.ReplicationFactorMin)
	return spares, stillUp, err
}

// expectsMore is called when copies are missing and no holder is fetching one. It requests other
// holders from the leader, and reports whether another copy can be expected.
func (w *wait) expectsMore(ctx context.Context) (bool, error) {
	if w.stalledSince.IsZero() {
		w.stalledSince = time.Now()
	}
	switch {
	case w.holders.refusing+w.holders.failing > 0 && time.Since(w.stalledSince) < declineWait:
		return true, nil
	case w.allocator == nil, w.NoRoom && len(w.holders.failed) == 0:
		return w.holders.failing > 0, nil
	case time.Now().Before(w.nextRequest):
		return true, nil
	}
	more, err := w.addHolders(ctx)
	if w.nextRequest = time.Now().Add(retryInterval); errors.Is(err, errHolderFails) {
		return false, api.Errorf(api.CodeUnavailable, "%w (%s); see 'cluster-ctl health check'", err, w.shortfall())
	}
	switch api.CodeOf(err) {
	case "", api.CodeNotEnoughPeers, api.CodeNoSpace:
		return more, nil
	case api.CodeConflict, api.CodeNotFound, api.CodeNoLeader, api.CodeUnavailable, api.CodeUnknownOutcome:
		return true, nil // the next poll shows what became of the pin
	}
	if time.Since(w.stalledSince) < disagreementWait {
		return true, nil
	}
	return false, fmt.Errorf("cannot allocate the pin to another peer (%s): %w", w.shortfall(), err)
}

var errHolderFails = errors.New("a holder makes no copy although it is up, and no other peer can replace it")

// awaitsRetry ends addHolders when no peer can replace a failed holder. up says that the leader still relies on that
// holder, so its copy is possible and the write cannot do without it. A write below its minimum waits for StallTimeout.
func (w *wait) awaitsRetry(up bool) (more bool, _ error) {
	if up && w.holders.complete >= w.required && time.Since(w.stalledSince) >= disagreementWait {
		return false, errHolderFails
	}
	return up, nil
}

// failedRecently reports whether a peer was unreachable or failing within failureMemory.
func (w *wait) failedRecently(id peer.ID) bool {
	at, failed := w.failedAt[id]
	return failed && time.Since(at) < failureMemory
}

// excluded returns the peers, other than the working holders, that must not be given the pin.
func (w *wait) excluded(working []peer.ID) []peer.ID {
	var ids []peer.ID
	for id := range w.unable {
		ids = append(ids, id)
	}
	for id := range w.failedAt {
		if w.failedRecently(id) && !w.unable[id] {
			ids = append(ids, id)
		}
	}
	return slices.DeleteFunc(ids, func(id peer.ID) bool { return slices.Contains(working, id) })
}

// addHolders gives the pin to other peers in place of the failed holders, or in addition to too
// few. A holder that no peer can replace keeps the pin.
func (w *wait) addHolders(ctx context.Context) (more bool, err error) {
	pin, err := w.cluster.Allocation(ctx, w.Pin.Cid)
	if err != nil {
		return false, err
	}
	if !pin.IsEverywhere() && !slices.Equal(pin.Allocations, w.result.Allocations) {
		return true, nil // the holders have changed since the poll
	}
	working := slices.DeleteFunc(slices.Clone(pin.Allocations), func(id peer.ID) bool { return slices.Contains(w.holders.failed, id) })
	failed := w.excluded(working)
	spares, stillUp, err := Spares(ctx, w.allocator, pin.PinOptions, working, failed)
	if err != nil {
		return false, err
	}
	if pin.IsEverywhere() { // no holder can be added; wait if more peers are usable than have completed or refused
		return w.awaitsRetry(len(spares) > w.holders.complete+w.holders.refusing)
	}
	if len(spares) == 0 {
		return w.awaitsRetry(slices.ContainsFunc(stillUp, w.failedRecently))
	}
	request := api.PinRequest{Cid: pin.Cid, Options: pin.PinOptions, Revision: pin.Revision, Reallocate: true}
	if len(w.holders.failed) > 0 {
		request.Allocations, request.Failed, request.Written = working, failed, max(w.Bytes, w.holders.bytes)
	}
	changed, err := w.cluster.Pin(ctx, request)
	if err != nil {
		return false, err
	}
	if pin.Revision == w.result.Revision {
		w.result.Revision = changed.Pin.Revision
	}
	w.result.Allocations = changed.Pin.Allocations
	return slices.ContainsFunc(changed.Pin.Allocations, func(id peer.ID) bool { return !slices.Contains(pin.Allocations, id) }), nil
}

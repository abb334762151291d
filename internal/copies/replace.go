package copies

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// failureMemory is how long a peer that failed is not chosen again. The leader marks a dead
	// peer down sooner than that.
	failureMemory = 10 * time.Second
	// declineWait is how long the leader has to move a replica away from a holder without room.
	declineWait = 2 * time.Second
	// disagreementWait is how long a holder is waited for that this peer cannot reach and the
	// leader takes for up, when no peer can replace it.
	disagreementWait = 20 * time.Second
	// retryInterval separates two requests for more holders.
	retryInterval = 250 * time.Millisecond
)

// Allocator says which peers would be given a pin with these options now.
type Allocator interface {
	Allocate(ctx context.Context, options api.PinOptions) (api.Placement, error)
}

// Spares returns peers that can take a pin, other than its working and its failed holders: enough
// to reach Wanted, if there are so many. The replication factors of options must be resolved.
// stillUp says that the leader takes one of the failed peers for up.
func Spares(ctx context.Context, allocator Allocator, options api.PinOptions, working, failed []peer.ID) (spares []peer.ID, stillUp bool, err error) {
	missing := Wanted(options) - len(working)
	everywhere := options.ReplicationFactorMin == api.Everywhere
	offered := 0
	ask := func(minimum int) error {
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
		offered, spares, stillUp = len(placement.Peers), nil, false
		for _, id := range placement.Peers {
			switch {
			case slices.Contains(failed, id):
				stillUp = true
			case !slices.Contains(working, id):
				spares = append(spares, id)
			}
		}
		return nil
	}
	if err := ask(options.ReplicationFactorMin); err != nil || len(spares) >= missing || everywhere || offered == 0 {
		return spares, stillUp, err
	}
	// A higher minimum makes the leader wait for the reports of peers that are starting, or that
	// it has not heard from since its election. It also admits peers that the pin's tags exclude,
	// which hold a pin only to reach its own minimum.
	before := offered
	if err := ask(offered + 1); err != nil || offered == before || len(working) < required(options) {
		return spares, stillUp, err
	}
	err = ask(options.ReplicationFactorMin)
	return spares, stillUp, err
}

// expectsMore is called when copies are missing and no holder is fetching one. It asks the leader
// for other holders, and says whether another copy can be expected.
func (w *wait) expectsMore(ctx context.Context) bool {
	if w.short.IsZero() {
		w.short = time.Now()
	}
	if w.holders.complete+w.holders.refusing >= Wanted(w.Pin.PinOptions) {
		return time.Since(w.short) < declineWait
	}
	if w.allocator == nil || w.NoRoom && len(w.holders.unreachable) == 0 {
		return false
	}
	if time.Now().Before(w.retry) {
		return true
	}
	more, err := w.addHolders(ctx)
	w.retry = time.Now().Add(retryInterval)
	switch api.CodeOf(err) {
	case api.CodeConflict, api.CodeNotFound, api.CodeNoLeader, api.CodeUnavailable, api.CodeUnknownOutcome:
		return true // the next poll shows what became of the pin
	}
	return more
}

// addHolders gives the pin to other peers in place of the unreachable ones, or in addition to too
// few. A holder that no peer can replace keeps the pin.
func (w *wait) addHolders(ctx context.Context) (more bool, err error) {
	pin, err := w.cluster.Allocation(ctx, w.Pin.Cid)
	if err != nil {
		return false, err
	}
	if !pin.IsEverywhere() && !slices.Equal(pin.Allocations, w.result.Allocations) {
		return true, nil // they have changed since the poll
	}
	working := slices.DeleteFunc(slices.Clone(pin.Allocations), func(id peer.ID) bool { return slices.Contains(w.holders.unreachable, id) })
	var failed []peer.ID
	for id, at := range w.failedAt {
		if time.Since(at) < failureMemory && !slices.Contains(working, id) {
			failed = append(failed, id)
		}
	}
	spares, stillUp, err := Spares(ctx, w.allocator, pin.PinOptions, working, failed)
	if err != nil {
		return false, err
	}
	undecided := time.Since(w.short) < disagreementWait
	if pin.IsEverywhere() { // every usable peer is a spare and a holder
		return undecided && len(spares) > w.holders.complete+w.holders.refusing, nil
	}
	if len(spares) == 0 {
		return undecided && stillUp, nil
	}
	request := api.PinRequest{Cid: pin.Cid, Options: pin.PinOptions, Revision: pin.Revision}
	if len(w.holders.unreachable) > 0 {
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

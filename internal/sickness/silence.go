package sickness

import (
	"context"
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// overdueAfter is a second more than the time between two reports, and no more than a ping takes to fail.
	overdueAfter = 3 * time.Second
	// watchInterval is how often a request that waits checks on its member.
	watchInterval = 500 * time.Millisecond
)

// Late reports whether a peer is up in the leader's own view, but its report is overdue or it has sent this
// leader none. An equally good peer should be chosen instead.
func Late(v *api.PeerView) bool {
	return v.State == api.PeerUp && (v.Silent >= overdueAfter || unreported(v))
}

// Missing reports whether a Late peer should be avoided even if that spreads a write less well. One overdue report
// is enough only for a write that has already lost a peer, because the peers of a zone fail together.
func Missing(v *api.PeerView, afterFailure bool) bool {
	return Late(v) && v.Silent >= overdueAfter && (afterFailure || unreported(v))
}

// unreported relies on a new leader clearing Wall.
func unreported(v *api.PeerView) bool { return v.Report.Wall.IsZero() }

// UseProbe lets Watch ping a member. probe must return when its context ends, and may be nil.
func (t *Table) UseProbe(probe func(context.Context, peer.ID) error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.probe = probe
}

// Watch returns a context for a request to a member. It is cancelled, with an unavailable cause, once the member
// stops answering pings or its disk is frozen, but not if it is slow. Call stop after the request.
func (t *Table) Watch(ctx context.Context, id peer.ID) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(watchInterval, func() { // most requests end sooner, and so start no goroutine
		for again := true; again; again = backoff.Sleep(ctx, watchInterval) {
			if err := t.hung(ctx, id); err != nil {
				cancel(err)
			}
		}
	})
	return ctx, func() { timer.Stop(); cancel(nil) }
}

// hung returns an error if no answer can be expected from a member.
func (t *Table) hung(ctx context.Context, id peer.ID) error {
	if err := t.Err(id); errors.Is(err, ErrSlow) { // lost packets delay pings too
		return nil
	} else if err != nil {
		return err
	}
	t.mu.Lock()
	id, probe, unresponsive := t.member(id), t.probe, t.unresponsive
	t.mu.Unlock()
	if probe != nil && probe(ctx, id) != nil && unresponsive != nil && unresponsive(id) {
		return api.Errorf(api.CodeUnavailable, "the peer does not answer pings")
	}
	return nil
}

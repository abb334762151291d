package tenancy

import (
	"context"
	"iter"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/eventfeed"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// Events serves the events that the caller in each context may see.
type Events struct {
	service *Service
	feed    *eventfeed.Feed
}

// NewEvents returns the event streams of a service's callers.
func NewEvents(service *Service, feed *eventfeed.Feed) Events { return Events{service, feed} }

// StreamEvents yields the events that q selects in the format of server-sent events. The caller's namespace
// replaces that of q. Errors: invalid, forbidden, not_found, gone, unsupported, no_leader, unavailable.
func (e Events) StreamEvents(ctx context.Context, q api.EventQuery) iter.Seq2[[]byte, error] {
	s := e.service
	var err error
	if q.Types, err = permittedTypes(caller.Of(ctx), q.Types); err != nil {
		return failed[[]byte](err)
	}
	if q.Namespace, err = s.readScope(ctx); err != nil {
		return failed[[]byte](err)
	}
	if err := s.cluster.EventsEnabled(ctx); err != nil {
		return failed[[]byte](err)
	}
	q.Oldest = q.Oldest && q.After.IsZero()
	if q.After, err = s.eventCursor(ctx, q); err != nil {
		return failed[[]byte](err)
	}
	return e.feed.Stream(ctx, q, s.hasLeader)
}

// permittedTypes returns the event types to send: the requested ones, or all that the caller may see.
// An empty result means every type.
func permittedTypes(caller api.Caller, requested []api.EventType) ([]api.EventType, error) {
	forbidden := func(t api.EventType) bool { return !caller.May(t.Scope()) }
	if len(requested) == 0 && slices.ContainsFunc(api.EventTypes(), forbidden) {
		if requested = slices.DeleteFunc(api.EventTypes(), forbidden); len(requested) == 0 {
			requested = api.EventTypes()
		}
	}
	if i := slices.IndexFunc(requested, forbidden); i >= 0 {
		return nil, api.Errorf(api.CodeForbidden, "forbidden: %s events need the scope %s, and token %s has %s; use a token with that scope",
			requested[i], requested[i].Scope(), caller.Token, caller.Scopes)
	}
	return requested, nil
}

// eventCursor returns the cursor after which a stream begins. A client that comes from another peer may be
// ahead of this one.
func (s *Service) eventCursor(ctx context.Context, q api.EventQuery) (api.EventID, error) {
	if err := s.catchUp(ctx); err != nil {
		return api.EventID{}, err
	}
	last := s.pinset.LastEvent()
	switch {
	case q.Oldest:
		return s.pinset.EventFloorOf(q.EventFilter)
	case q.After.IsZero():
		return last, nil
	case q.After.Cluster != last.Cluster || q.After.Compare(last) <= 0:
		return q.After, nil
	}
	if _, err := s.cluster.ReadAt(ctx, api.ReadPoint{Consistent: true}); err != nil {
		return api.EventID{}, err
	}
	if q.After.Compare(s.pinset.LastEvent()) > 0 {
		return api.EventID{}, api.Errorf(api.CodeInvalid, "event ID %s is later than the cluster's last event; "+
			"subscribe without it, then list the pins to learn what changed", q.After)
	}
	return q.After, nil
}

// hasLeader fails while this peer has had no leader for some seconds. It then learns of no events, so its
// subscribers should use another peer.
func (s *Service) hasLeader(context.Context) error {
	if s.cluster.CutOff() {
		return api.Errorf(api.CodeNoLeader, "this peer has no leader, so it receives no events; continue on another peer")
	}
	return nil
}

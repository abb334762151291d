package state

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
)

// EventFloorOf is like EventFloor for the events that a filter selects. That of one namespace can be earlier.
func (r *reader) EventFloorOf(filter api.EventFilter) (floor api.EventID, err error) {
	cluster := r.LastEvent().Cluster
	err = r.withSnapshot(func(_ *generation, snapshot pebble.Reader) error {
		meta, err := layout.LoadMeta(snapshot)
		if err == nil {
			floor, err = retainedFloor(snapshot, filter, api.EventID{Cluster: cluster, Index: meta.EventFloor, Position: meta.EventFloorPosition})
		}
		return err
	})
	return floor, err
}

// ownersOf returns whose retained events a filter reads. A filter for all namespaces reads none.
func ownersOf(filter api.EventFilter) []string {
	switch {
	case filter.Namespace == "" || filter.Namespace == api.AllNamespaces:
		return nil
	case len(filter.Types) == 0 || slices.ContainsFunc(filter.Types, func(t api.EventType) bool { return t.Scope() != api.ScopeRead }):
		return []string{filter.Namespace, layout.ClusterOwner}
	}
	return []string{filter.Namespace}
}

// retainedFloor returns the cursor after which no event of a filter is missing, given that of the event log.
func retainedFloor(snapshot pebble.Reader, filter api.EventFilter, logFloor api.EventID) (api.EventID, error) {
	get := func(key []byte) ([]byte, error) {
		value, _, err := layout.Get(snapshot, key)
		return value, err
	}
	floor := logFloor
	for i, owner := range ownersOf(filter) {
		retained, err := layout.LoadRetained(get, owner)
		if retained == nil {
			return logFloor, err
		}
		if own := (api.EventID{Cluster: floor.Cluster, Index: retained.GetFloor(), Position: retained.FloorPosition}); i == 0 || own.Compare(floor) > 0 {
			floor = own
		}
	}
	return floor, nil
}

// retained reads the next page of each owner, for a cursor before the event log. It advances to the end of
// the earliest page or, if there is none, to the start of the log.
func (s *eventScan) retained(snapshot pebble.Reader, logFloor api.EventID) error {
	floor, err := retainedFloor(snapshot, s.filter, logFloor)
	if err != nil {
		return err
	}
	if s.next.IsZero() {
		s.next = floor
	}
	if s.next.Compare(floor) < 0 {
		return api.Errorf(api.CodeGone, "the events after %s are no longer kept; subscribe without an event ID, "+
			"then list the pins to learn what changed meanwhile", s.next)
	}
	until := logFloor
	for _, owner := range ownersOf(s.filter) {
		page, err := retainedPageAfter(snapshot, owner, s.next)
		if err != nil {
			return fmt.Errorf("read events: %w", err)
		}
		if len(page) > 0 && page[len(page)-1].ID.Compare(until) < 0 {
			until = page[len(page)-1].ID
		}
		s.events = append(s.events, page...)
	}
	s.events = slices.DeleteFunc(s.events, func(e api.Event) bool {
		return e.ID.Compare(s.next) <= 0 || e.ID.Compare(until) > 0 || !s.filter.Selects(&e)
	})
	slices.SortFunc(s.events, func(a, b api.Event) int { return a.ID.Compare(b.ID) })
	s.next = until
	return nil
}

func retainedPageAfter(snapshot pebble.Reader, owner string, after api.EventID) (page []api.Event, err error) {
	from, to := layout.RetainedAfter(owner, after.Index, after.Position)
	err = layout.ScanRange(snapshot, from, to, func(_, value []byte) error {
		stored, err := layout.DecodeEvents(value)
		if err != nil {
			return err
		}
		for _, in := range stored {
			event, err := layout.EventFromProto(in)
			if err != nil {
				return err
			}
			event.ID = api.EventID{Cluster: after.Cluster, Index: in.Index, Position: in.Position}
			page = append(page, event)
		}
		return errScanned
	})
	if errors.Is(err, errScanned) {
		return page, nil
	}
	return nil, err
}

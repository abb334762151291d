package state

import (
	"errors"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// Like limits, these decide the effect of log entries.
const (
	retainedShare = 16  // an owner retains 1/retainedShare of the event log's size
	retainedPage  = 256 // the most events under one key
)

// retention collects, by owner, the events that one trim drops from the event log. Each owner keeps its
// latest ones, so that only its own events can expire its cursors. A nil retention keeps nothing.
type retention map[string][]*statepb.Event

// beginRetention returns nil while the cluster has never had a namespace at a trim: a lone user would pay
// for a second write of each event, and gain nothing.
func (t *tx) beginRetention() (retention, error) {
	if layout.EnabledVersion(t.meta) < api.IsolationSince {
		return nil, nil
	}
	since, err := t.records.get(layout.KeyRetainedSince)
	switch {
	case since != nil:
		return retention{}, nil
	case err != nil || len(t.namespaces.stored) == 0:
		return nil, err
	}
	return retention{}, t.records.replace(layout.KeyRetainedSince, nil,
		marshal(&statepb.RetainedEvents{Floor: new(t.meta.EventFloor), FloorPosition: t.meta.EventFloorPosition}))
}

// add takes the events of a log entry, except those of removed namespaces.
func (r retention) add(namespaces *namespaceTable, index uint64, events []*statepb.Event) {
	if r == nil {
		return
	}
	for i, event := range events {
		owner := layout.EventOwner(event)
		if owner == layout.ClusterOwner || namespaces.exists(owner) && index > namespaces.get(owner).GetCreatedIndex() {
			event.Index, event.Position = index, uint32(i)
			r[owner] = append(r[owner], event)
		}
	}
}

// retain stores events of one owner, and drops its earlier ones that exceed its share.
func (t *tx) retain(owner string, events []*statepb.Event) error {
	retained, err := layout.LoadRetained(t.records.get, owner)
	if err != nil {
		return err
	}
	for page := range slices.Chunk(events, retainedPage) {
		last := page[len(page)-1]
		key, value := layout.RetainedKey(owner, last.Index, last.Position), marshal(&statepb.Events{Events: page})
		if err := t.records.replace(key, nil, value); err != nil {
			return err
		}
		retained.Bytes += uint64(len(key) + len(value))
	}
	from, to := layout.RetainedAfter(owner, retained.GetFloor(), retained.FloorPosition)
	err = layout.ScanRange(t.g.db, from, to, func(key, value []byte) error {
		if retained.Bytes <= t.limits.events/retainedShare {
			return errScanned
		}
		page, err := layout.DecodeEvents(value)
		if err != nil {
			return err
		}
		last := page[len(page)-1]
		retained.Bytes -= uint64(len(key) + len(value))
		retained.Floor, retained.FloorPosition = &last.Index, last.Position
		return t.records.replace(key, value, nil)
	})
	if err != nil && !errors.Is(err, errScanned) {
		return err
	}
	return t.records.set(layout.Scope(layout.PrefixRetained, owner), marshal(retained))
}

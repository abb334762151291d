package webhook

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// followInterval is the least time between two reads at the end of the event log. It keeps a stream of
// single writes from waking the endpoints for each one.
const followInterval = 20 * time.Millisecond

// batch holds all events in a part of the event log.
type batch struct {
	after, until api.EventID
	events       []api.Event
	byNamespace  map[string][]int // indexes into events; the key "" has those of the entire cluster
}

func newBatch(after, until api.EventID, events []api.Event) *batch {
	b := &batch{after: after, until: until, events: events, byNamespace: map[string][]int{}}
	for i := range events {
		b.byNamespace[events[i].Namespace] = append(b.byNamespace[events[i].Namespace], i)
	}
	return b
}

// selected returns the events after a position that the filter selects.
func (b *batch) selected(filter api.EventFilter, after api.EventID) (out []api.Event) {
	var indexes []int
	for namespace, list := range b.byNamespace {
		if namespace == "" || namespace == filter.Namespace || filter.Namespace == api.AllNamespaces {
			indexes = append(indexes, list...)
		}
	}
	slices.Sort(indexes)
	for _, i := range indexes {
		if e := &b.events[i]; e.ID.Compare(after) > 0 && filter.Selects(e) {
			out = append(out, *e)
		}
	}
	return out
}

// follow reads each new event once and offers it to all endpoints, until ctx is cancelled. Only the
// endpoints that are behind read the log themselves, so a webhook without events costs almost nothing.
func (d *Dispatcher) follow(ctx context.Context, position api.EventID) {
	store := d.deps.Store
	for ctx.Err() == nil {
		changed, last := store.Changed(), store.LastEvent()
		endpoints := d.running() // after LastEvent: an endpoint that starts later reads up to there itself
		if len(endpoints) == 0 {
			position = last
		}
		if position.Compare(last) >= 0 {
			worker.Report(ctx, nil)
			if backoff.Sleep(ctx, followInterval) {
				select {
				case <-changed:
				case <-ctx.Done():
				}
			}
			continue
		}
		from, events, until, err := readFrom(store, position, api.EventFilter{})
		if worker.Report(ctx, err); err != nil {
			d.deps.Logger.Error("cannot read the events for webhooks; will retry", "err", err)
			backoff.Sleep(ctx, readRetry)
			continue
		}
		// An endpoint that starts after this line reads up to until itself.
		b := newBatch(from, until, events)
		for _, e := range d.running() {
			e.offer(b)
		}
		position = until
	}
}

// readFrom reads events after a position, or from the start of the log if it has dropped some of them.
// The events are those between from and until.
func readFrom(store Store, after api.EventID, filter api.EventFilter) (from api.EventID, events []api.Event, until api.EventID, err error) {
	for from = after; err == nil; from, err = store.EventFloorOf(filter) {
		if events, until, err = store.Events(from, filter, readBatch); api.CodeOf(err) != api.CodeGone {
			break
		}
	}
	return from, events, until, err
}

package state

import (
	"bytes"
	"errors"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// eventLog collects the events of one log entry, and the pins that it accepted.
type eventLog struct {
	events  []*statepb.Event
	awaited []*statepb.AwaitedPin
}

// add appends an event. Its time is clamped, so that it can always be formatted.
func (l *eventLog) add(event *statepb.Event) {
	event.At = clampTime(event.At)
	l.events = append(l.events, event)
}

// recordsEvents reports whether the cluster has enabled the command version that has events.
func (t *tx) recordsEvents() bool { return layout.EnabledVersion(t.meta) >= api.EventsSince }

// isNewOrRecreated reports whether the options of a pin or claim are new or have a new creation time. That always
// counts as an acceptance, because the leader stops waiting for a claim whose creation time has changed.
func isNewOrRecreated(old, next *statepb.Pin) bool {
	return old == nil || layout.CompareCreated(old, next) != 0
}

// claimChanged records the event of a changed claim on the binary CID c. requested means that op pins this
// claim; the leader also rewrites claims by itself, to store their limits and sizes.
func (t *tx) claimChanged(c []byte, change claimChange, op *statepb.ClaimOp, requested bool) {
	switch ref := layout.RefOf(change.claim()); {
	case layout.InTrash(change.claim()): // subscribers have seen the unpin
	case change.next == nil:
		t.pinRemoved(c, ref, change.old.Options, op.By, op.At)
	case requested && op.By != nil || isNewOrRecreated(change.old.GetOptions(), change.next.Options):
		t.pinAccepted(c, ref, change.next.Options, change.old != nil, op.At)
	}
}

// pinAccepted records that a claim or a plain pin on the binary CID c was stored, and awaits its outcome.
func (t *tx) pinAccepted(c []byte, ref layout.ClaimRef, options *statepb.Pin, existed bool, at int64) {
	if !t.recordsEvents() {
		return
	}
	if existed {
		t.meta.LastSuperseding = t.index
	}
	event := pinEvent(statepb.EventType_PIN_ACCEPTED, c, ref, options, at)
	awaited := &statepb.AwaitedPin{Position: uint32(len(t.events.events)), Namespace: event.Namespace,
		Cid: c, Key: event.Key, Name: event.Name, Created: options.GetTimestamp(), Micros: options.Micros}
	if options.RenewedMicros != 0 {
		renewed := time.UnixMicro(options.RenewedMicros)
		awaited.Created, awaited.Micros = renewed.Unix(), uint32(renewed.Nanosecond()/int(time.Microsecond))
	}
	t.events.awaited = append(t.events.awaited, awaited)
	t.events.add(event)
}

// pinRemoved records that a claim or a plain pin on the binary CID c was removed by the action in by.
func (t *tx) pinRemoved(c []byte, ref layout.ClaimRef, options *statepb.Pin, by *statepb.Actor, at int64) {
	if !t.recordsEvents() {
		return
	}
	t.meta.LastSuperseding = t.index
	event := pinEvent(statepb.EventType_PIN_UNPINNED, c, ref, options, at)
	switch string(by.GetAction()) {
	case "", "unpin":
	case "expire":
		event.Type = statepb.EventType_PIN_EXPIRED
	default:
		event.Details = &statepb.EventDetails{Reason: by.Action}
	}
	t.events.add(event)
}

func pinEvent(kind statepb.EventType, c []byte, ref layout.ClaimRef, options *statepb.Pin, at int64) *statepb.Event {
	return &statepb.Event{Type: kind, At: at, Namespace: layout.EventNamespace(ref.Namespace), Cid: c, Key: []byte(ref.Key), Name: options.Name}
}

// quotaUse is the use of one of a namespace's quotas.
type quotaUse struct {
	name        string
	used, limit uint64
}

// quotasOf returns the quotas that have events. max_pending has none, because a busy client reaches and
// leaves it all the time.
func (t *tx) quotasOf(name string) [2]quotaUse {
	n := t.namespaces.get(name)
	pins := n.GetClaims() + t.namespaces.get(trash.Of(name)).GetClaims()
	return [2]quotaUse{{"max_bytes", n.GetBytes(), n.GetMaxBytes()}, {"max_pins", pins, n.GetMaxPins()}}
}

// level returns the type of the event with which a quota gets to this use.
func (q quotaUse) level() statepb.EventType {
	switch {
	case q.limit == 0 || q.used < q.limit-q.limit/10:
		return statepb.EventType_QUOTA_CLEARED
	case q.used < q.limit:
		return statepb.EventType_QUOTA_WARNING
	}
	return statepb.EventType_QUOTA_REACHED
}

// quotasChanged records an event for each quota of a namespace whose level has changed.
func (t *tx) quotasChanged(namespace string, before, after [2]quotaUse, at int64) {
	for i, quota := range after {
		if level := quota.level(); level != before[i].level() && t.recordsEvents() {
			t.events.add(&statepb.Event{Type: level, At: at, Namespace: []byte(namespace),
				Details: &statepb.EventDetails{Quota: []byte(quota.name), Used: quota.used, Limit: quota.limit}})
		}
	}
}

// writeEvents stores this entry's events under one key, and its awaited pins.
func (t *tx) writeEvents() error {
	events := t.events.events
	if len(events) == 0 {
		return nil
	}
	key, value := layout.LogKey(layout.PrefixEvents, t.index), marshal(&statepb.Events{Events: events})
	if err := t.records.replace(key, nil, value); err != nil {
		return err
	}
	t.meta.EventBytes += uint64(len(key) + len(value))
	t.meta.LastEvent, t.meta.LastEventPosition = t.index, uint32(len(events)-1)
	if err := t.writeAwaited(); err != nil {
		return err
	}
	return t.trimEvents()
}

// trimEvents drops the oldest events if the log exceeds its limit. Those of the current entry are always kept.
func (t *tx) trimEvents() error {
	if t.meta.EventBytes <= t.limits.events+t.limits.events/trimSlack {
		return nil
	}
	dropped, err := t.beginRetention()
	if err != nil {
		return err
	}
	err = trim(t.g.db, t.batch, layout.PrefixEvents, t.meta.EventFloor, func(index uint64, value []byte) (bool, error) {
		if t.meta.EventBytes <= t.limits.events {
			return false, nil
		}
		events, err := layout.DecodeEvents(bytes.Clone(value))
		if err != nil {
			return false, err
		}
		key := layout.LogKey(layout.PrefixEvents, index)
		t.meta.RecordSum -= layout.RecordHash(key, value)
		t.meta.EventBytes -= uint64(len(key) + len(value))
		t.meta.EventFloor, t.meta.EventFloorPosition = index, uint32(len(events)-1)
		dropped.add(&t.namespaces, index, events)
		return true, nil
	})
	for owner, events := range dropped { // in any order: owners share no keys
		err = errors.Join(err, t.retain(owner, events))
	}
	return err
}

package state

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// eventID returns the ID of the event at a log index and position.
func (s *cachedState) eventID(index uint64, position uint32) api.EventID {
	return api.EventID{Cluster: max(1, uint32(xxhash.Sum64String(s.cluster))^s.meta.EventIdSalt), Index: index, Position: position}
}

// LastEvent returns the ID of the latest event or, if there never was one, the cursor before the first. It
// does not access the disk.
func (r *reader) LastEvent() api.EventID {
	s := r.databases.current().cached()
	return s.eventID(s.meta.LastEvent, s.meta.LastEventPosition)
}

// EventFloor returns the cursor after which the event log is complete. It does not access the disk.
func (r *reader) EventFloor() api.EventID {
	s := r.databases.current().cached()
	return s.eventID(s.meta.EventFloor, s.meta.EventFloorPosition)
}

// NamespaceCreated returns the log index up to which events with a namespace's name belong to an earlier,
// removed namespace. It does not access the disk.
func (r *reader) NamespaceCreated(name string) uint64 {
	g := r.databases.current()
	g.mu.RLock()
	defer g.mu.RUnlock()
	return g.namespaces[name].GetCreatedIndex()
}

// Events returns the events after a cursor that match filter, in order, and the cursor from which to continue.
// It stops at the end of the log entry with which it has examined about limit events, so it may return
// none although more follow; there are no more only if next equals LastEvent. A zero cursor starts with the
// oldest event. A filter by namespace omits the events of a removed namespace that had its name.
//
// Errors: gone, if events after the cursor were trimmed; invalid, if it is from another cluster or
// from before a recovery; unavailable, if this pinset has not reached it.
func (r *reader) Events(after api.EventID, filter api.EventFilter, limit int) (events []api.Event, next api.EventID, err error) {
	last := r.LastEvent() // before the snapshot, which may have events that are not published yet
	switch {
	case after == last:
		return nil, after, nil
	case after.IsZero():
	case after.Cluster != last.Cluster:
		return nil, after, api.Errorf(api.CodeInvalid, "event ID %s is from another cluster, or from before a recovery of this one; "+
			"subscribe without it, then list the pins to learn what changed", after)
	case after.Compare(last) > 0:
		return nil, after, api.Errorf(api.CodeUnavailable, "this peer has not reached event %s yet; retry later or use another peer", after)
	}
	scan := eventScan{filter: filter, created: r.NamespaceCreated(filter.Namespace), next: after, last: last, left: max(1, limit)}
	if err := r.withSnapshot(func(_ *generation, snapshot pebble.Reader) error { return scan.run(snapshot) }); err != nil {
		return nil, after, err
	}
	return scan.events, scan.next, nil
}

// eventScan is one call to Events.
type eventScan struct {
	filter     api.EventFilter
	created    uint64 // see NamespaceCreated
	next, last api.EventID
	left       int // events that may still be examined
	events     []api.Event
}

var errScanned = errors.New("enough events were examined")

func (s *eventScan) run(snapshot pebble.Reader) error {
	meta, err := layout.LoadMeta(snapshot)
	if err != nil {
		return err
	}
	floor := api.EventID{Cluster: s.last.Cluster, Index: meta.EventFloor, Position: meta.EventFloorPosition}
	if s.next.IsZero() || s.next.Compare(floor) < 0 {
		if err := s.retained(snapshot, floor); err != nil || s.next != floor {
			return err
		}
	}
	if s.next.Compare(s.last) >= 0 {
		return nil
	}
	err = layout.ScanRange(snapshot, layout.LogKey(layout.PrefixEvents, s.next.Index), layout.LogKey(layout.PrefixEvents, s.last.Index+1), s.entry)
	switch {
	case err == nil:
		s.next = s.last
	case !errors.Is(err, errScanned):
		return fmt.Errorf("read events: %w", err)
	}
	return nil
}

const (
	// maxSearchedCids is the most CIDs for which searching an entry's bytes is cheaper than decoding it.
	maxSearchedCids = 16
	// plainEventBytes is the approximate size of the event of a pin without a name.
	plainEventBytes = 48
)

// entry examines the events of one log entry.
func (s *eventScan) entry(key, value []byte) error {
	if s.left <= 0 {
		return errScanned
	}
	if len(key) != 9 {
		return fmt.Errorf("the event log has the corrupt key %x", key)
	}
	id := api.EventID{Cluster: s.last.Cluster, Index: binary.BigEndian.Uint64(key[1:]), Position: math.MaxUint32}
	if cids := s.filter.Cids; len(cids) > 0 && len(cids) <= maxSearchedCids &&
		!slices.ContainsFunc(cids, func(c api.Cid) bool { return bytes.Contains(value, []byte(c.KeyString())) }) {
		if id != s.next {
			s.next, s.left = id, s.left-1-len(value)/plainEventBytes
		}
		return nil
	}
	stored, err := layout.DecodeEvents(value)
	if err != nil {
		return err
	}
	for i, in := range stored {
		if id.Position = uint32(i); id.Compare(s.next) <= 0 {
			continue
		}
		event, err := layout.EventFromProto(in)
		if err != nil {
			return err
		}
		event.ID, s.next, s.left = id, id, s.left-1
		if s.filter.Selects(&event) && (event.Namespace == "" || id.Index > s.created) {
			s.events = append(s.events, event)
		}
	}
	return nil
}

// AwaitedPin is a pin that has a pin.accepted event and no pin.pinned event yet. It may have been removed or
// accepted again since; its namespace then has no claim with this ID and creation time.
type AwaitedPin struct {
	Accepted  api.EventID
	Namespace string
	ID        api.ClaimID
	Created   time.Time
	Failed    bool // it has a pin.failed event
}

// Awaited returns the number of awaited pins. It does not access the disk.
func (r *reader) Awaited() uint64 { return r.databases.current().cached().meta.AwaitedPins }

// AwaitedPins lists the awaited pins that were accepted from the event first up to the event last, in that order.
func (r *reader) AwaitedPins(first, last api.EventID) iter.Seq2[AwaitedPin, error] {
	return snapshotSeq(r, func(snapshot pebble.Reader, yield func(AwaitedPin) error) error {
		from, to := layout.AwaitedKey(first.Index, first.Position), append(layout.AwaitedKey(last.Index, last.Position), 0)
		if bytes.Compare(from, to) > 0 {
			return nil
		}
		return layout.ScanRange(snapshot, from, to, func(key, value []byte) error {
			var stored statepb.AwaitedPins
			if len(key) != len(from) || stored.UnmarshalVTUnsafe(value) != nil {
				return fmt.Errorf("the awaited pins under key %x are corrupt", key)
			}
			for _, in := range stored.Pins {
				id := api.EventID{Cluster: last.Cluster, Index: binary.BigEndian.Uint64(key[1:]), Position: in.Position}
				if id.Compare(first) < 0 || id.Compare(last) > 0 {
					continue
				}
				pin := AwaitedPin{Accepted: id, Namespace: cmp.Or(string(in.Namespace), api.DefaultNamespace), ID: api.ClaimID{Key: string(in.Key)},
					Created: time.Unix(in.Created, int64(in.Micros)*int64(time.Microsecond)).UTC(), Failed: in.Failed}
				if err := pin.ID.Cid.UnmarshalBinary(in.Cid); err != nil {
					return err
				}
				if err := yield(pin); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// Ongoing returns the last event, without its ID, of each member, active alert and running repair. They are
// kept after the event log has dropped them, so that a new leader knows what has been recorded.
func (r *reader) Ongoing() (events []api.Event, err error) {
	err = r.withSnapshot(func(_ *generation, snapshot pebble.Reader) error {
		return layout.Scan(snapshot, []byte{layout.PrefixOngoing}, func(key, value []byte) error {
			var stored statepb.Event
			if err := stored.UnmarshalVTUnsafe(value); err != nil {
				return fmt.Errorf("decode the event under key %x: %w", key, err)
			}
			event, err := layout.EventFromProto(&stored)
			events = append(events, event)
			return err
		})
	})
	return events, err
}

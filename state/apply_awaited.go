package state

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// leading returns the items at the start of list, which is not empty, that have the same group as the first.
func leading[T any, G comparable](list []T, group func(T) G) []T {
	if end := slices.IndexFunc(list, func(item T) bool { return group(item) != group(list[0]) }); end >= 0 {
		return list[:end]
	}
	return list
}

// writeAwaited stores the pins that this entry accepted.
func (t *tx) writeAwaited() error {
	t.meta.AwaitedPins += uint64(len(t.events.awaited))
	for rest := t.events.awaited; len(rest) > 0; {
		pins := leading(rest, func(pin *statepb.AwaitedPin) uint32 { return pin.Position / layout.AwaitedPerKey })
		if err := t.records.replace(layout.AwaitedKey(t.index, pins[0].Position), nil, marshal(&statepb.AwaitedPins{Pins: pins})); err != nil {
			return err
		}
		rest = rest[len(pins):]
	}
	return nil
}

// claimName identifies a claim by the fields of its events.
type claimName struct{ namespace, cid, key string }

// settlePins applies a SettlePinsCommand. A pin stops being awaited in the batch that has its event (INV-AWAITED).
func (t *tx) settlePins(op *statepb.SettlePinsOp) (Result, error) {
	for _, outcome := range op.Outcomes {
		if kind := outcome.Type; kind != statepb.EventType_NO_EVENT && kind != statepb.EventType_PIN_PINNED && kind != statepb.EventType_PIN_FAILED {
			return reject(api.CodeInvalid, "event type %d is not the outcome of a pin", kind), nil
		}
	}
	var superseded map[claimName]bool
	if op.Seen < t.meta.LastSuperseding {
		if op.Seen < t.meta.EventFloor {
			return reject(api.CodeConflict, "the pins were read at log index %d, which is older than the event log", op.Seen), nil
		}
		var err error
		if superseded, err = t.claimsChangedAfter(op.Seen); err != nil {
			return Result{}, err
		}
	}
	for rest := op.Outcomes; len(rest) > 0; {
		outcomes := leading(rest, func(o *statepb.PinOutcome) [2]uint64 {
			return [2]uint64{o.Index, uint64(o.Position / layout.AwaitedPerKey)}
		})
		if err := t.settleKey(outcomes, superseded, op.At); err != nil {
			return Result{}, err
		}
		rest = rest[len(outcomes):]
	}
	return Result{}, nil
}

// claimsChangedAfter returns the claims that were accepted or removed after a log index, including this entry.
func (t *tx) claimsChangedAfter(index uint64) (map[claimName]bool, error) {
	changed := map[claimName]bool{}
	collect := func(events []*statepb.Event) {
		for _, e := range events {
			if e.Type == statepb.EventType_PIN_ACCEPTED || e.Type == statepb.EventType_PIN_UNPINNED || e.Type == statepb.EventType_PIN_EXPIRED {
				changed[claimName{string(e.Namespace), string(e.Cid), string(e.Key)}] = true
			}
		}
	}
	collect(t.events.events)
	return changed, layout.ScanRange(t.g.db, layout.LogKey(layout.PrefixEvents, index+1), []byte{layout.PrefixEvents + 1},
		func(_, value []byte) error {
			events, err := layout.DecodeEvents(value)
			collect(events)
			return err
		})
}

// settleKey applies outcomes whose awaited pins share a key.
func (t *tx) settleKey(outcomes []*statepb.PinOutcome, superseded map[claimName]bool, at int64) error {
	key := layout.AwaitedKey(outcomes[0].Index, outcomes[0].Position)
	old, err := t.records.get(key)
	if old == nil || err != nil {
		return err
	}
	var stored statepb.AwaitedPins
	if err := stored.UnmarshalVTUnsafe(old); err != nil {
		return fmt.Errorf("decode the awaited pins under key %x: %w", key, err)
	}
	for _, outcome := range outcomes {
		i, found := slices.BinarySearchFunc(stored.Pins, outcome.Position,
			func(pin *statepb.AwaitedPin, position uint32) int { return cmp.Compare(pin.Position, position) })
		if !found {
			continue
		}
		pin := stored.Pins[i]
		event := &statepb.Event{Type: outcome.Type, At: at, Namespace: pin.Namespace, Cid: pin.Cid, Key: pin.Key, Name: pin.Name}
		switch {
		case superseded[claimName{string(pin.Namespace), string(pin.Cid), string(pin.Key)}]:
		case outcome.Type == statepb.EventType_PIN_PINNED:
			event.Bytes = outcome.Bytes
			t.events.add(event)
		case outcome.Type == statepb.EventType_PIN_FAILED:
			if !pin.Failed {
				pin.Failed, event.Details = true, &statepb.EventDetails{Reason: outcome.Reason, Message: outcome.Message}
				t.events.add(event)
			}
			continue
		}
		stored.Pins = slices.Delete(stored.Pins, i, i+1)
		t.meta.AwaitedPins--
	}
	if len(stored.Pins) == 0 {
		return t.records.replace(key, old, nil)
	}
	return t.records.replace(key, old, marshal(&stored))
}

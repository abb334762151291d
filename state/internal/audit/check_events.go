package audit

import (
	"bytes"
	"encoding/binary"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// checkEvents checks that every event can be read, and that the bounds and the size of the event log match
// the stored counters.
func (k *checker) checkEvents() error {
	size, last, position := uint64(0), k.meta.EventFloor, k.meta.EventFloorPosition
	err := k.scan(layout.PrefixEvents, func(key, value []byte) error {
		k.counted.RecordSum += layout.RecordHash(key, value)
		size += uint64(len(key) + len(value))
		events, err := layout.DecodeEvents(value)
		for i := 0; i < len(events) && err == nil; i++ {
			_, err = layout.EventFromProto(events[i])
		}
		if err != nil || len(key) != 9 {
			k.report("the event log cannot be read under key %x: %v", key, err)
			return nil
		}
		if last, position = binary.BigEndian.Uint64(key[1:]), uint32(len(events)-1); last <= k.meta.EventFloor || last > k.meta.Applied {
			k.report("the event log holds index %d, its bounds are %d and %d", last, k.meta.EventFloor, k.meta.Applied)
		}
		return nil
	})
	if size != k.meta.EventBytes {
		k.report("the event log has %d bytes, the counter says %d", size, k.meta.EventBytes)
	}
	if last != k.meta.LastEvent || position != k.meta.LastEventPosition {
		k.report("the last event is number %d of index %d, the counter says number %d of index %d",
			position, last, k.meta.LastEventPosition, k.meta.LastEvent)
	}
	return err
}

// checkRetained checks that the retained events are under their own keys, and that their size matches the counters.
func (k *checker) checkRetained() error {
	uncounted := map[string]int64{} // bytes by owner
	err := k.scan(layout.PrefixRetained, func(key, value []byte) error {
		k.counted.RecordSum += layout.RecordHash(key, value)
		owner, id, _ := bytes.Cut(key[1:], []byte{0})
		if counters := new(statepb.RetainedEvents); len(id) == 0 && counters.UnmarshalVTUnsafe(value) == nil {
			uncounted[string(owner)] -= int64(counters.Bytes)
			return nil
		}
		uncounted[string(owner)] += int64(len(key) + len(value))
		if page, err := layout.DecodeEvents(value); err != nil {
			k.report("the retained events cannot be read under key %x: %v", key, err)
		} else if last := page[len(page)-1]; !bytes.Equal(key, layout.RetainedKey(layout.EventOwner(last), last.Index, last.Position)) {
			k.report("the retained events under key %x do not belong there", key)
		}
		return nil
	})
	for owner, size := range uncounted {
		if size != 0 {
			k.report("the retained events of %q differ from their counter by %d bytes", owner, size)
		}
	}
	return err
}

// checkAwaited checks that each awaited pin is under its own key, and that their number matches the counter.
func (k *checker) checkAwaited() error {
	count := uint64(0)
	err := k.scan(layout.PrefixAwaited, func(key, value []byte) error {
		k.counted.RecordSum += layout.RecordHash(key, value)
		var stored statepb.AwaitedPins
		if len(key) != 13 || stored.UnmarshalVTUnsafe(value) != nil {
			k.report("the awaited pins cannot be read under key %x", key)
			return nil
		}
		for _, pin := range stored.Pins {
			count++
			if _, err := cid.Cast(pin.Cid); err != nil || !bytes.Equal(key, layout.AwaitedKey(binary.BigEndian.Uint64(key[1:]), pin.Position)) {
				k.report("the awaited pin %s does not belong under key %x", cidText(pin.Cid), key)
			}
		}
		return nil
	})
	if count != k.meta.AwaitedPins {
		k.report("%d pins are awaited, the counter says %d", count, k.meta.AwaitedPins)
	}
	return err
}

// checkOngoing checks that the last event of each member, active alert and running repair is under its own key.
func (k *checker) checkOngoing() error {
	return k.scan(layout.PrefixOngoing, func(key, value []byte) error {
		k.counted.RecordSum += layout.RecordHash(key, value)
		if event := new(statepb.Event); event.UnmarshalVTUnsafe(value) != nil || !bytes.Equal(key, layout.OngoingKey(event)) {
			k.report("the last event of a member, alert or repair cannot be read under key %x", key)
		}
		return nil
	})
}

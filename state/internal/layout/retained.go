package layout

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// ClusterOwner owns the retained events that belong to no namespace.
const ClusterOwner = ""

// KeyRetainedSince holds the statepb.RetainedEvents of an owner that has none of its own. Its floor is that
// of the event log when retention began.
var KeyRetainedSince = []byte{PrefixRetained}

// EventOwner returns the namespace of an event, or ClusterOwner.
func EventOwner(event *statepb.Event) string {
	if event.Type > statepb.EventType_QUOTA_CLEARED {
		return ClusterOwner
	}
	return cmp.Or(string(event.Namespace), api.DefaultNamespace)
}

// RetainedKey returns the key of the page of an owner's retained events that ends at a log index and position.
func RetainedKey(owner string, index uint64, position uint32) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(Scope(PrefixRetained, owner), index), position)
}

// RetainedAfter returns the range of the pages that have events after a log index and position.
func RetainedAfter(owner string, index uint64, position uint32) (from, to []byte) {
	return append(RetainedKey(owner, index, position), 0), PrefixEnd(Scope(PrefixRetained, owner))
}

// LoadRetained returns the size and floor of an owner's retained events, or nil if retention has not begun.
// get returns nil for a missing key.
func LoadRetained(get func(key []byte) ([]byte, error), owner string) (*statepb.RetainedEvents, error) {
	value, err := get(Scope(PrefixRetained, owner))
	if value == nil && err == nil {
		value, err = get(KeyRetainedSince)
	}
	if value == nil || err != nil {
		return nil, err
	}
	retained := new(statepb.RetainedEvents)
	if err := retained.UnmarshalVTUnsafe(value); err != nil {
		return nil, fmt.Errorf("decode the counters of the retained events of %q: %w", owner, err)
	}
	return retained, nil
}

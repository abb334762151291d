package api

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
)

// EventID identifies an event and is the cursor from which a stream resumes. It means the same on every
// peer of a cluster. Its text form is opaque, and sorts in the order of the events.
type EventID struct {
	Cluster  uint32 // identifies the cluster, and changes when it is recovered after a loss of quorum; never 0
	Index    uint64 // log index of the entry that caused the event; 0 in the cursor before the first event
	Position uint32 // position among the events of that entry
}

// eventIDBytes is the size of a binary EventID.
const eventIDBytes = 16

// IsZero reports whether id is unset.
func (id EventID) IsZero() bool { return id == EventID{} }

// Compare orders the IDs of one cluster: it returns -1 if id is earlier than other, 0 if they are equal
// and 1 if it is later.
func (id EventID) Compare(other EventID) int {
	return cmp.Or(cmp.Compare(id.Index, other.Index), cmp.Compare(id.Position, other.Position))
}

// String returns the ID as 32 hexadecimal digits, or "" if it is unset.
func (id EventID) String() string {
	if id.IsZero() {
		return ""
	}
	var data [eventIDBytes]byte
	binary.BigEndian.PutUint32(data[:], id.Cluster)
	binary.BigEndian.PutUint64(data[4:], id.Index)
	binary.BigEndian.PutUint32(data[12:], id.Position)
	return hex.EncodeToString(data[:])
}

// ParseEventID parses the result of EventID.String. Errors have code invalid.
func ParseEventID(text string) (EventID, error) {
	if text == "" {
		return EventID{}, nil
	}
	if len(text) == 2*eventIDBytes {
		if data, err := hex.DecodeString(text); err == nil && binary.BigEndian.Uint32(data) != 0 {
			return EventID{Cluster: binary.BigEndian.Uint32(data), Index: binary.BigEndian.Uint64(data[4:]),
				Position: binary.BigEndian.Uint32(data[12:])}, nil
		}
	}
	return EventID{}, Errorf(CodeInvalid, "%s is not an event ID; use the id of the last event that you received", quoteShort(text))
}

// MarshalText returns the result of String.
func (id EventID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText calls ParseEventID.
func (id *EventID) UnmarshalText(text []byte) (err error) {
	*id, err = ParseEventID(string(text))
	return err
}

package layout

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// eventTypes is indexed by statepb.EventType.
var eventTypes = [...]api.EventType{
	statepb.EventType_PIN_ACCEPTED:    api.EventPinAccepted,
	statepb.EventType_PIN_PINNED:      api.EventPinPinned,
	statepb.EventType_PIN_FAILED:      api.EventPinFailed,
	statepb.EventType_PIN_UNPINNED:    api.EventPinUnpinned,
	statepb.EventType_PIN_EXPIRED:     api.EventPinExpired,
	statepb.EventType_QUOTA_WARNING:   api.EventQuotaWarning,
	statepb.EventType_QUOTA_REACHED:   api.EventQuotaReached,
	statepb.EventType_QUOTA_CLEARED:   api.EventQuotaCleared,
	statepb.EventType_PEER_JOINED:     api.EventPeerJoined,
	statepb.EventType_PEER_STATE:      api.EventPeerState,
	statepb.EventType_PEER_REMOVED:    api.EventPeerRemoved,
	statepb.EventType_ALERT_STARTED:   api.EventAlertStarted,
	statepb.EventType_ALERT_ENDED:     api.EventAlertEnded,
	statepb.EventType_REPAIR_STARTED:  api.EventRepairStarted,
	statepb.EventType_REPAIR_FINISHED: api.EventRepairFinished,
}

// EventTypeNumber returns the stored form of an event type, or NO_EVENT for an empty or unknown one.
func EventTypeNumber(t api.EventType) statepb.EventType {
	return statepb.EventType(max(0, slices.Index(eventTypes[:], t)))
}

// AwaitedPerKey is how many consecutive event positions share a key of awaited pins. It bounds what must
// be rewritten when one pin is settled.
const AwaitedPerKey = 128

// AwaitedKey returns the key of the awaited pins that include the one accepted at a log index and position.
func AwaitedKey(index uint64, position uint32) []byte {
	return binary.BigEndian.AppendUint32(LogKey(PrefixAwaited, index), position/AwaitedPerKey)
}

// OngoingKey returns the key of the member, alert or repair that an event is about, or nil for other events.
func OngoingKey(event *statepb.Event) []byte {
	d := event.Details
	var kind byte
	var fields [][]byte
	switch event.Type {
	case statepb.EventType_PEER_JOINED, statepb.EventType_PEER_STATE, statepb.EventType_PEER_REMOVED:
		kind, fields = 'p', [][]byte{d.GetPeer()}
	case statepb.EventType_ALERT_STARTED, statepb.EventType_ALERT_ENDED:
		kind, fields = 'a', [][]byte{d.GetPeer(), d.GetAlert(), d.GetSubject()}
	case statepb.EventType_REPAIR_STARTED, statepb.EventType_REPAIR_FINISHED:
		kind, fields = 'r', [][]byte{d.GetReason()}
	default:
		return nil
	}
	key := []byte{PrefixOngoing, kind}
	for _, field := range fields {
		key = append(binary.AppendUvarint(key, uint64(len(field))), field...)
	}
	return key
}

// EventNamespace returns a namespace's name as events and awaited pins store it.
func EventNamespace(name string) []byte {
	if name == api.DefaultNamespace {
		return nil
	}
	return []byte(name)
}

// ClusterEventToProto converts a peer, alert or repair event.
func ClusterEventToProto(e api.Event) *statepb.Event {
	return &statepb.Event{Type: EventTypeNumber(e.Type), At: e.Time.Unix(), Details: &statepb.EventDetails{
		Reason: []byte(e.Reason), Message: []byte(e.Message), Peer: []byte(e.Peer), PeerName: []byte(e.PeerName),
		State: []byte(e.State), Previous: []byte(e.Previous), Alert: []byte(e.Alert), Subject: []byte(e.Subject), Pins: e.Pins}}
}

// EventFromProto converts a stored event. The result has no ID and does not alias in.
func EventFromProto(in *statepb.Event) (api.Event, error) {
	if in.Type <= statepb.EventType_NO_EVENT || int(in.Type) >= len(eventTypes) {
		return api.Event{}, fmt.Errorf("an event has the unknown type %d", in.Type)
	}
	e := api.Event{Type: eventTypes[in.Type], Time: time.Unix(in.At, 0).UTC(), Name: string(in.Name), Bytes: in.Bytes}
	if in.Type <= statepb.EventType_QUOTA_CLEARED {
		e.Namespace = cmp.Or(string(in.Namespace), api.DefaultNamespace)
	}
	if err := e.Cid.UnmarshalBinary(in.Cid); err != nil {
		return api.Event{}, err
	}
	if len(in.Key) > 0 {
		e.RequestID = api.ClaimID{Cid: e.Cid, Key: string(in.Key)}.String()
	}
	if d := in.Details; d != nil {
		e.Reason, e.Message, e.Pins = string(d.Reason), string(d.Message), d.Pins
		e.Quota, e.Used, e.Limit = string(d.Quota), d.Used, d.Limit
		e.Peer, e.PeerName, e.State, e.Previous = peer.ID(d.Peer), string(d.PeerName), api.PeerState(d.State), api.PeerState(d.Previous)
		e.Alert, e.Subject = string(d.Alert), string(d.Subject)
	}
	return e, nil
}

// DecodeEvents decodes a value of the event log. The result aliases value and has at least one event.
func DecodeEvents(value []byte) ([]*statepb.Event, error) {
	var stored statepb.Events
	if err := stored.UnmarshalVTUnsafe(value); err != nil || len(stored.Events) == 0 {
		return nil, fmt.Errorf("an entry of the event log is corrupt (%d bytes)", len(value))
	}
	return stored.Events, nil
}

package state

import (
	"bytes"
	"fmt"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// recordEvents applies a RecordEventsCommand.
func (t *tx) recordEvents(op *statepb.RecordEventsOp) (Result, error) {
	for _, event := range op.Events {
		if layout.OngoingKey(event) == nil || len(event.Cid)+len(event.Namespace)+len(event.Key) > 0 {
			return reject(api.CodeInvalid, "the leader can record only peer, alert and repair events, not type %d", event.Type), nil
		}
		if id := event.Details.Peer; len(id) > 0 {
			if _, err := peer.IDFromBytes(id); err != nil {
				return reject(api.CodeInvalid, "an event has an invalid peer ID: %w", err), nil
			}
		}
	}
	for _, event := range op.Events {
		if err := t.recordEvent(event); err != nil {
			return Result{}, err
		}
	}
	return Result{}, nil
}

// recordEvent records an event if it starts, changes or ends the member, alert or repair that it is about.
func (t *tx) recordEvent(event *statepb.Event) error {
	key := layout.OngoingKey(event)
	old, err := t.records.get(key)
	if err != nil {
		return err
	}
	var last statepb.Event
	if err := last.UnmarshalVTUnsafe(old); err != nil {
		return fmt.Errorf("decode the event under key %x: %w", key, err)
	}
	var changes, ends bool
	switch event.Type {
	case statepb.EventType_PEER_JOINED, statepb.EventType_ALERT_STARTED, statepb.EventType_REPAIR_STARTED:
		changes = old == nil
	case statepb.EventType_PEER_STATE:
		changes = old != nil && !bytes.Equal(last.Details.GetState(), event.Details.State)
	default:
		changes, ends = old != nil, true
	}
	if !changes {
		return nil
	}
	if t.events.add(event); ends {
		return t.records.replace(key, old, nil)
	}
	return t.records.replace(key, old, marshal(event))
}

// recordExistingMembers stores the members as joined and up when events are enabled, without an event.
func (t *tx) recordExistingMembers() error {
	for id, member := range t.members.all {
		event := &statepb.Event{Type: statepb.EventType_PEER_JOINED,
			Details: &statepb.EventDetails{Peer: []byte(id), PeerName: []byte(member.Name), State: []byte(api.PeerUp)}}
		if err := t.records.replace(layout.OngoingKey(event), nil, marshal(event)); err != nil {
			return err
		}
	}
	return nil
}

package state

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// SettlePinsCommand records the pin.pinned and pin.failed events of accepted pins. It skips pins that are no
// longer awaited and repeated failures, and records no event for a pin that was removed or accepted again
// after the log index Seen. It fails with conflict if the event log no longer reaches back to Seen.
type SettlePinsCommand struct {
	Outcomes []PinOutcome // cheapest in the order of their IDs
	Seen     uint64       // the applied index before the pins and their statuses were read
	At       time.Time
}

// PinOutcome is what became of an AwaitedPin.
type PinOutcome struct {
	Accepted api.EventID
	// Type is api.EventPinPinned, which ends the wait, or api.EventPinFailed, which does not. An empty type
	// ends the wait without an event.
	Type    api.EventType
	Bytes   uint64
	Reason  api.PinReason
	Message string
}

// RecordEventsCommand records peer, alert and repair events, and fails with invalid for other types. It skips
// an event that changes nothing, such as the start of an active alert, so a retry records nothing twice.
type RecordEventsCommand struct {
	Events []api.Event // without IDs
}

// Version returns the command version that introduced this command.
func (c SettlePinsCommand) Version() uint32 { return api.EventsSince }

// Version returns the command version that introduced this command.
func (c RecordEventsCommand) Version() uint32 { return api.EventsSince }

// Encode returns the command as stored in the log.
func (c SettlePinsCommand) Encode() []byte {
	op := &statepb.SettlePinsOp{Seen: c.Seen, At: c.At.Unix(), Outcomes: make([]*statepb.PinOutcome, len(c.Outcomes))}
	for i, o := range c.Outcomes {
		op.Outcomes[i] = &statepb.PinOutcome{Index: o.Accepted.Index, Position: o.Accepted.Position, Type: layout.EventTypeNumber(o.Type),
			Bytes: o.Bytes, Reason: []byte(o.Reason), Message: []byte(o.Message)}
	}
	return encode(&statepb.Command{Op: &statepb.Command_SettlePins{SettlePins: op}})
}

// Encode returns the command as stored in the log.
func (c RecordEventsCommand) Encode() []byte {
	op := &statepb.RecordEventsOp{}
	for _, event := range c.Events {
		op.Events = append(op.Events, layout.ClusterEventToProto(event))
	}
	return encode(&statepb.Command{Op: &statepb.Command_RecordEvents{RecordEvents: op}})
}

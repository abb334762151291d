package api

import (
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// EventsSince is the first version of the Raft log commands that records events.
const EventsSince uint32 = 9

// EventType is the kind of an Event, written GROUP.NAME. Types may be added but never renamed.
type EventType string

// Event types. docs/guides/events.md says when each is recorded.
const (
	EventPinAccepted EventType = "pin.accepted" // a pin was stored or updated
	EventPinPinned   EventType = "pin.pinned"   // an accepted pin has its minimum number of complete replicas
	EventPinFailed   EventType = "pin.failed"   // an accepted pin cannot be fetched; pin.pinned follows if a retry succeeds
	EventPinUnpinned EventType = "pin.unpinned" // a pin was removed
	EventPinExpired  EventType = "pin.expired"  // a pin was removed because it expired

	EventQuotaWarning EventType = "quota.warning" // a namespace uses at least 90% of a quota, but not all of it
	EventQuotaReached EventType = "quota.reached" // a namespace uses all of a quota
	EventQuotaCleared EventType = "quota.cleared" // a namespace uses less than 90% of a quota again

	EventPeerJoined  EventType = "peer.joined"  // a peer became a member
	EventPeerState   EventType = "peer.state"   // a member's PeerState changed
	EventPeerRemoved EventType = "peer.removed" // a peer is no longer a member

	EventAlertStarted EventType = "alert.started"
	EventAlertEnded   EventType = "alert.ended"

	EventRepairStarted  EventType = "repair.started"  // the leader began to move replicas for a RepairReason
	EventRepairFinished EventType = "repair.finished" // no replica is left to move for that reason
)

// EventTypes returns all event types.
func EventTypes() []EventType {
	return []EventType{EventPinAccepted, EventPinPinned, EventPinFailed, EventPinUnpinned, EventPinExpired,
		EventQuotaWarning, EventQuotaReached, EventQuotaCleared, EventPeerJoined, EventPeerState, EventPeerRemoved,
		EventAlertStarted, EventAlertEnded, EventRepairStarted, EventRepairFinished}
}

// Group returns the part of the type before the dot, such as "pin".
func (t EventType) Group() string {
	group, _, _ := strings.Cut(string(t), ".")
	return group
}

// Scope returns the scope that a token needs to receive events of this type, which is that of the routes
// that show the same facts. Only the events of a namespace have ScopeRead.
func (t EventType) Scope() Scope {
	switch t.Group() {
	case "pin", "quota":
		return ScopeRead
	case "alert":
		return ScopeMetrics
	}
	return ScopeAdmin
}

// ParseEventTypes parses a comma-separated list of types and groups, such as "pin.pinned,alert". It
// returns each type once, and nil for an empty list. Errors have code invalid.
func ParseEventTypes(text string) (types []EventType, err error) {
	for name := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || r == ' ' }) {
		known := false
		for _, t := range EventTypes() {
			if string(t) == name || t.Group() == strings.TrimSuffix(name, ".*") {
				if known = true; !slices.Contains(types, t) {
					types = append(types, t)
				}
			}
		}
		if !known {
			return nil, Errorf(CodeInvalid, "unknown event type %s; use a group such as pin, or one of %s", quoteShort(name),
				JoinEventTypes(EventTypes(), ", "))
		}
	}
	return types, nil
}

// JoinEventTypes returns the types as text, separated by sep.
func JoinEventTypes(types []EventType, sep string) string {
	names := make([]string, len(types))
	for i, t := range types {
		names[i] = string(t)
	}
	return strings.Join(names, sep)
}

// Event is something that happened in the cluster. Fields that do not apply to its type are absent.
type Event struct {
	ID   EventID   `json:"id"`
	Type EventType `json:"type"`
	Time time.Time `json:"time"` // by the leader's clock, in whole seconds

	Namespace string `json:"namespace,omitempty"` // set in pin and quota events, and only in those
	Cid       Cid    `json:"cid,omitzero"`
	Name      string `json:"name,omitempty"` // the pin's name in that namespace
	// RequestID is the pin's requestid, if it was made through the Pinning Service API.
	RequestID string `json:"requestid,omitempty"`
	Bytes     uint64 `json:"bytes,omitempty"` // size of the content, in pin.pinned

	Quota string `json:"quota,omitempty"` // the quota concerned: max_bytes or max_pins
	Used  uint64 `json:"used,omitempty"`  // the bytes or pins that the namespace uses
	Limit uint64 `json:"limit,omitempty"` // the value of the quota; absent if it was removed

	Peer     peer.ID   `json:"peer,omitempty"`
	PeerName string    `json:"peername,omitempty"`
	State    PeerState `json:"state,omitempty"`
	Previous PeerState `json:"previous_state,omitempty"`

	Alert   string `json:"alert,omitempty"`   // name of the alert
	Subject string `json:"subject,omitempty"` // the alert's subject, if it has one

	Pins uint64 `json:"pins,omitempty"` // pins that were given new holders, in repair.finished

	// Reason is a PinReason in pin.failed and a RepairReason in repair events. In pin.unpinned it says
	// why the cluster removed the pin, such as over_quota, and is absent if a client did.
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"` // description of a failure or an alert
}

// EventFilter selects the events that meet all of its conditions. The zero value selects all events.
type EventFilter struct {
	Types []EventType // empty selects every type
	Cids  []Cid       // if set, only pin events about these CIDs
	// Namespace, if set and not AllNamespaces, drops the pin and quota events of other namespaces. It
	// does not affect the events of the entire cluster, which only Types can exclude.
	Namespace string
}

// Selects reports whether the event meets the conditions.
func (f EventFilter) Selects(e *Event) bool {
	return (len(f.Types) == 0 || slices.Contains(f.Types, e.Type)) &&
		(len(f.Cids) == 0 || slices.Contains(f.Cids, e.Cid)) &&
		(e.Namespace == "" || f.Namespace == "" || f.Namespace == AllNamespaces || f.Namespace == e.Namespace)
}

// EventQuery selects events and says where their stream begins. By default it begins with the next event.
type EventQuery struct {
	EventFilter
	After EventID // if set, begin after this event
	// Oldest begins with the oldest event that the cluster still has, unless After is set.
	Oldest bool
	// NoFollow ends the stream after the latest event, instead of waiting for more.
	NoFollow bool
}

package record

import (
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Lanes is the number of lanes in a queue. Each pin group is hashed to one lane and
// lanes take turns (stochastic fair queueing), so a group does not wait behind another's backlog
// unless they collide. Memory is bounded however many groups there are.
const Lanes = 256

// laneOf returns the lane of a fresh pin. A pin's group is its namespace or, in the default namespace,
// the part of its name before the first "/". Pins without a group share lane 0: their names mostly
// differ, so one bulk request would otherwise fill every lane.
func laneOf(pin api.Pin) uint8 {
	sum, group := ^uint32(0), pin.Namespace
	if group != "" {
		sum = checksumStep(sum, '/') // keeps a namespace apart from an equal name prefix, which has no "/"
	} else if end := strings.IndexByte(pin.Name, '/'); end > 0 {
		group = pin.Name[:end]
	} else {
		return 0
	}
	if pin.Namespace != "" && pin.Priority == api.PriorityHigh { // see rankOf
		sum = checksumStep(sum, '/')
	}
	for i := range len(group) {
		sum = checksumStep(sum, group[i])
	}
	return uint8(1 + ^sum%(Lanes-1))
}

// Queue returns the class and lane in which the record waits.
func (r *Record) Queue() (Class, uint8) {
	if r.Class == Fresh || r.KeepsLane && r.Class.HasLanes() {
		return r.Class, r.Lane
	}
	return r.Class, 0
}

// HasLanes reports whether the queue of a class has lanes other than 0.
func (c Class) HasLanes() bool { return c != Idle && c != Unpin && c != High }

// InRetryLane returns the record in its lane. The retry of a pin that has blocks here, had them, or only lacked space waits in a
// second lane of its namespace, so that a repair is not retried behind thousands of CIDs that nobody has.
func (p *Policy) InRetryLane(rec Record, pin api.Pin) Record {
	if p.NamespaceLanes == nil || !p.NamespaceLanes() {
		return rec
	}
	rec.Lane, rec.KeepsLane = p.lane(pin, rec.Claims.Shared), p.keepsLane(pin)
	if rec.Class == Retry && (rec.Blocks > 0 || rec.Loss != "" || rec.Code == api.CodeNoSpace) {
		_, lane := rec.Queue()
		rec.Lane, rec.KeepsLane = lane^(Lanes/2), true
	}
	return rec
}

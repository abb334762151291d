package sim

import (
	"math"

	"github.com/holdfast-ipfs/holdfast/api"
)

// recordedEvents returns the events in a running peer's log.
func (p *Peer) recordedEvents(filter api.EventFilter) ([]api.Event, error) {
	events, _, err := p.proc.Load().daemon.Pinset().Events(api.EventID{}, filter, math.MaxInt)
	return events, err
}

// checkEvents checks INV-AWAITED in a cluster whose pins are all complete: outcomes follow acceptances, and
// the last event of each claim says whether it exists.
func checkEvents(p *Peer) error {
	type claim struct {
		namespace, request string
		cid                api.Cid
	}
	events, err := p.recordedEvents(api.EventFilter{})
	last, owed := map[claim]api.EventType{}, map[claim]int{}
	for _, e := range events {
		id := claim{e.Namespace, e.RequestID, e.Cid}
		switch e.Type {
		case api.EventPinAccepted:
			owed[id]++
		case api.EventPinPinned, api.EventPinFailed:
			if owed[id] == 0 {
				return violated("INV-AWAITED", "%s of %+v follows %q", e.Type, id, last[id])
			}
			if e.Type == api.EventPinPinned {
				owed[id]--
			}
		case api.EventPinUnpinned, api.EventPinExpired:
			owed[id] = 0
		default:
			continue
		}
		last[id] = e.Type
	}
	for id, kind := range last {
		claims, err := p.proc.Load().daemon.Pinset().ClaimsOf(id.namespace, id.cid.Cid)
		exists := false
		for _, c := range claims {
			exists = exists || c.ID.String() == id.request || c.ID.Key == "" && id.request == ""
		}
		// A claim fails for good if the content, complete for another claim, exceeds its own size limit.
		if removed := kind == api.EventPinUnpinned || kind == api.EventPinExpired; err != nil || exists == removed || kind == api.EventPinAccepted {
			return violated("INV-AWAITED", "the last event of %+v is %s; it exists: %t (%v)", id, kind, exists, err)
		}
	}
	return err
}

package deciding

import (
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxOverReplicated limits the list of over-replicated pins to about 1 MB.
const maxOverReplicated = 10000

// overReplicated lists the pins that user writes left above their maximum number of holders,
// because a holder that did not report its status may have the last copy.
type overReplicated struct {
	mu   sync.Mutex
	pins []api.Cid
	more bool // the list overflowed
}

// track records pin if it is over-replicated.
func (s *overReplicated) track(pin api.Pin) {
	if pin.IsEverywhere() || len(pin.Allocations) <= pin.ReplicationFactorMax {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.pins) < maxOverReplicated {
		s.pins = append(s.pins, pin.Cid)
	} else {
		s.more = true
	}
}

// Spares returns and clears the list of over-replicated pins. more means that the list overflowed.
func (s *overReplicated) Spares() (pins []api.Cid, more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	pins, more = s.pins, s.more
	s.pins, s.more = nil, false
	return pins, more
}

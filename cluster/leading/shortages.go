package leading

import (
	"errors"
	"fmt"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
)

// shortage is how many pins have fewer live copies than their minimum, and find no
// other peer, in one look at them.
type shortage struct {
	mu   sync.Mutex
	pins int
	why  string // of the first
}

// note counts a pin if that is why it could not be given other holders.
func (s *shortage) note(err error) {
	if !errors.Is(err, api.ErrNotEnoughPeers) {
		return
	}
	s.add(err.Error())
}

// add counts a pin.
func (s *shortage) add(why string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pins++; s.pins == 1 {
		s.why = why
	}
}

// shortages are the last ones, by the reason for which repair looked.
type shortages struct {
	mu   sync.Mutex
	last map[string]*shortage
}

// found takes the place of what was found for the same reason before.
func (s *shortages) found(reason string, now *shortage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last == nil {
		s.last = map[string]*shortage{}
	}
	s.last[reason] = now
}

// forget is called when the term ends.
func (s *shortages) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = nil
}

// worst is the one with the most pins: some may be short for several reasons.
func (s *shortages) worst() *shortage {
	s.mu.Lock()
	defer s.mu.Unlock()
	worst := &shortage{}
	for _, one := range s.last {
		if one.pins > worst.pins {
			worst = one
		}
	}
	return worst
}

// text tells what was found for a reason, if anything was: how many pins, and why the
// first.
func (s *shortages) text(reason, format string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if one := s.last[reason]; one != nil && one.pins > 0 {
		return []string{fmt.Sprintf(format, one.pins, one.why)}
	}
	return nil
}

// Conditions are what this peer finds wrong with the pins while it leads.
func (c *Duties) Conditions() []api.Condition {
	var out []api.Condition
	if unmet := c.repairs.unmet.worst(); unmet.pins > 0 {
		out = append(out, api.Condition{Name: api.AlertPlacement, Message: fmt.Sprintf(
			"pins on peers whose tags they do not want (require, avoid), because too few others comply: %d. Give such tags to peers, add peers, or pin these with other wishes; they move by themselves then. The first of them: %s", unmet.pins, unmet.why)})
	}
	if worst := c.repairs.short.worst(); worst.pins > 0 {
		out = append(out, api.Condition{Name: api.AlertReplicas, Message: fmt.Sprintf(
			"pins that have fewer copies on live peers than their minimum, and that no other peer can take: %d. Bring back the peers that are away, make room on full ones, or add peers; copies are made by themselves then. The first of them: %s", worst.pins, worst.why)})
	}
	out = append(out, c.forgotten()...)
	out = append(out, c.stuck.conditions()...)
	return append(out, c.lastCondition()...)
}

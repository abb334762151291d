package leading

import (
	"errors"
	"fmt"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
)

// shortage counts the pins of one round that are below their minimum and that no other peer can take.
type shortage struct {
	mu    sync.Mutex
	pins  int
	first string // reason for the first pin
}

// note counts a pin if err says that there are not enough peers.
func (s *shortage) note(err error) {
	if !errors.Is(err, api.ErrNotEnoughPeers) {
		return
	}
	s.add(err.Error())
}

func (s *shortage) add(why string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pins++; s.pins == 1 {
		s.first = why
	}
}

// shortages holds the latest shortage for each repair reason.
type shortages struct {
	mu   sync.Mutex
	last map[string]*shortage
}

func (s *shortages) set(reason string, now *shortage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last == nil {
		s.last = map[string]*shortage{}
	}
	s.last[reason] = now
}

func (s *shortages) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = nil
}

// worst returns the shortage with the most pins. They are not summed, because a pin may be in several.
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

// describe returns a message about the shortage for a reason, if there is one.
func (s *shortages) describe(reason, format string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if one := s.last[reason]; one != nil && one.pins > 0 {
		return []string{fmt.Sprintf(format, one.pins, one.first)}
	}
	return nil
}

// Conditions returns the alerts that this peer raises as leader.
func (c *Duties) Conditions() []api.Condition {
	var out []api.Condition
	if unmet := c.repairs.unmet.worst(); unmet.pins > 0 {
		out = append(out, api.Condition{Name: api.AlertPlacement, Message: fmt.Sprintf(
			"pins on peers that violate their require or avoid tags, because too few peers satisfy them: %d. "+
				"Tag or add peers, or pin these again with other constraints; they then move automatically. First: %s", unmet.pins, unmet.first)})
	}
	if worst := c.repairs.short.worst(); worst.pins > 0 {
		out = append(out, api.Condition{Name: api.AlertReplicas, Message: fmt.Sprintf(
			"pins with fewer live copies than their minimum that no other peer can take: %d. "+
				"Restart the peers that are down, free space on full ones, or add peers; copies are then made automatically. First: %s", worst.pins, worst.first)})
	}
	out = append(out, c.maintenanceConditions()...)
	out = append(out, c.stuck.conditions()...)
	return append(out, c.LastCopyConditions()...)
}

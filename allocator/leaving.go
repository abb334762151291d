package allocator

import "slices"

// isLeaving reports whether peer i's replica must be replaced.
func (s *placement) isLeaving(i int) bool {
	return s.all[i].Leaving || s.all[i].ID == s.Giving || s.doubted(i)
}

// doubted reports whether peer i failed storage proofs for the pin.
func (s *placement) doubted(i int) bool { return slices.Contains(s.Doubted, s.all[i].ID) }

// keepLeaving keeps the live replicas that are being replaced and returns their number.
func (s *placement) keepLeaving() int {
	before := len(s.chosen)
	for i := range s.holders {
		switch c := &s.all[i]; {
		case !c.Live || s.wasDropped(droppedExcess, i):
		case s.doubted(i):
			s.choose(i, keptDoubted)
		case s.isLeaving(i):
			s.choose(i, keptLeaving)
		default:
			s.choose(i, keptMisplaced)
		}
	}
	return len(s.chosen) - before
}

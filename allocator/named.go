package allocator

import "slices"

func (s *placement) isNamed(i int) bool { return slices.Contains(s.Named, s.all[i].ID) }

// canAddPreferred reports whether a peer that the request prefers may become a holder.
func (s *placement) canAddPreferred(i int) bool {
	return s.canPrefer(i) && !s.violates(i) && !s.doubted(i)
}

// namedNow returns up to Max of the peers that this request names: those in live, and those that can be added.
func (s *placement) namedNow(live []int) (named []int) {
	for _, id := range s.Prefer {
		i, known := s.at[id]
		if known && len(named) < s.Max && s.isNamed(i) && !slices.Contains(named, i) && (slices.Contains(live, i) || s.canAddPreferred(i)) {
			named = append(named, i)
		}
	}
	return named
}

// movesToNamed reports whether the request names a peer that must take the place of one of the live holders.
func (s *placement) movesToNamed(live []int) bool {
	if len(s.Named) == 0 || len(live) == 0 {
		return false
	}
	added := slices.DeleteFunc(s.namedNow(live), func(i int) bool { return slices.Contains(live, i) })
	return len(added) > 0 && len(live)+len(added) > s.Max
}

// chooseNamed chooses the peers that the request names, and returns the other live holders.
func (s *placement) chooseNamed(live []int) []int {
	for _, i := range s.namedNow(live) {
		if slices.Contains(live, i) {
			s.choose(i, keptLive)
		} else {
			s.choose(i, chosenPreferred)
		}
	}
	return slices.DeleteFunc(live, s.has)
}

package allocator

// minLocalShare is the fraction of its normal weight, and of the mean free space, that a peer needs
// to be preferred for content added through it.
const minLocalShare = 0.5

// canKeepLocal reports whether peer i should hold content added through it. A peer that receives
// all adds must not fill up first, and a small peer must not fail an add that fits elsewhere.
func (s *placement) canKeepLocal(i int) bool {
	free, peers := 0.0, 0.0
	for j := range s.all {
		if !s.all[j].ineligible() {
			free += float64(s.all[j].Free)
			peers++
		}
	}
	own := float64(s.all[i].Free)
	return s.weights[i] >= own*minLocalShare && own*peers >= free*minLocalShare
}

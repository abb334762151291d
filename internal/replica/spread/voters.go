package spread

import (
	"cmp"
	"slices"
)

// VotersAmong returns the most voters that live peers should have: at most wanted, and odd if more than two.
func VotersAmong(live, wanted int) int {
	count := min(live, wanted)
	if count%2 == 0 && count > 2 {
		count--
	}
	return count
}

// Voters chooses up to wanted voters. It takes the first fixed candidates wherever they are, and then the earliest
// of those that overlap least. It chooses fewer, but at least three, if their quorum then depends on fewer zones: of
// peers in the zones a, a, a, b and c, five voters depend on a, and three on none.
func (d *Domains) Voters(candidates []int, fixed, wanted int) []int {
	most := VotersAmong(len(candidates), wanted)
	chosen, rest := slices.Clone(candidates[:min(fixed, most)]), slices.Clone(candidates[fixed:])
	for len(chosen) < most {
		next := slices.MinFunc(rest, func(a, b int) int { return cmp.Compare(d.overlapWith(a, chosen), d.overlapWith(b, chosen)) })
		chosen, rest = append(chosen, next), slices.DeleteFunc(rest, func(peer int) bool { return peer == next })
	}
	zones := d.Zones()
	for count := most - 2; count >= max(3, fixed); count -= 2 {
		if Essential(zones, chosen[:count], count) < Essential(zones, chosen, len(chosen)) {
			chosen = chosen[:count]
		}
	}
	return chosen
}

// QuorumWithout reports whether the live voters outside the zone are a majority of all voters.
func (z Zone) QuorumWithout(live []int, voters int) bool { return z.Outside(live) > voters/2 }

// Essential counts the zones without which the live voters are no majority of all voters.
func Essential(zones []Zone, live []int, voters int) (n int) {
	for _, zone := range zones {
		if !zone.QuorumWithout(live, voters) {
			n++
		}
	}
	return n
}

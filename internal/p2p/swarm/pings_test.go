package swarm

import (
	"slices"
	"testing"
)

func TestPingsFollowSilence(t *testing.T) {
	for name, c := range map[string]struct{ heard, want []int }{
		"silent":                 {nil, []int{0, 5, 10}},
		"answers":                {[]int{1, 6, 11}, []int{0, 5, 10}},
		"sends pings of its own": {[]int{1, 4, 8, 12}, []int{0}},
		"stops its pings":        {[]int{1, 4}, []int{0, 8, 13}},
		"stops its heartbeats":   {[]int{1, 2, 3, 4, 5, 6}, []int{0, 7, 12}},
	} {
		var l link
		var got []int
		for round := range 3 * idleCheckRounds {
			if l.pingDue(slices.Contains(c.heard, round)) {
				got = append(got, round)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: pinged in rounds %v, want %v", name, got, c.want)
		}
	}
}

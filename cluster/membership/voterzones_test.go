package membership

import (
	"math/bits"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func zonedPolicy() votePolicy {
	policy := patient
	policy.SpreadBy = []string{"zone", "rack"}
	return policy
}

func TestVotersInZones(t *testing.T) {
	for _, test := range []struct{ name, seats, zones, want string }{
		{"joined zone by zone", "V V V V V l l l l", "aaabbbccc", "aabbc"},
		{"three voters depend on no zone", "V V V V V", "aaabc", "abc"},
		{"and stay three while one restarts", "V l l Vs V", "aaabc", "abc"},
		{"a dead voter is replaced in its zone", "V V V V Vd l l l l", "aabbcabbc", "aabbc"},
		{"a dead voter makes another zone essential", "V Vd V V V", "aabbc", "abc"},
		{"one peer off site", "V V V l", "aaab", "aab"},
		{"no vote moves while a voter is suspect", "V V Vs l", "aabc", "aab"},
		{"a new zone has to settle", "V V V ln", "aabc", "aab"},
		{"role voter stays", "V V+ V+ V V", "aaabc", "aaabc"},
		{"role learner stays", "V V V l-", "aabc", "aab"},
	} {
		members := parseMembers(test.seats)
		for i := range members {
			members[i].Tags = map[string]string{"zone": test.zones[i : i+1]}
		}
		_, after := settle(t, members, zonedPolicy())
		var got strings.Builder
		for _, s := range after {
			if s.Voter {
				got.WriteString(s.Tags["zone"])
			}
		}
		if got.String() != test.want {
			t.Errorf("%s: the voters are in %s, want %s", test.name, &got, test.want)
		}
	}
}

// The second member is sick.
func TestSickVoters(t *testing.T) {
	for _, test := range []struct {
		cause       api.AlertCause
		seats, want string
	}{
		{api.CauseSickDisk, "V V V l", "-1 +3"},
		{api.CauseSickDisk, "V Vn V l", ""},
		{api.CauseSickDisk, "V V+ V l", ""},
		{api.CauseSickLinks, "V l V V l", ""},
		{api.CauseSickDisk, "V V", ""},
		{api.CauseSickSlowDisk, "V V", ""},
		{api.CauseSickSlowDisk, "V V Vd l", "-2 +3"},
	} {
		members := parseMembers(test.seats)
		members[1].Sick = test.cause
		if steps, _ := settle(t, members, patient); strings.Join(steps, " ") != test.want {
			t.Errorf("%s with the cause %s: did %q, want %q", test.seats, test.cause, steps, test.want)
		}
	}
}

// Any members converge without losing the quorum. Healthy ones survive every zone if any choice of voters does.
func TestVotersInRandomZones(t *testing.T) {
	for seed := range uint64(10_000) {
		dice, policy, healthy := rand.New(rand.NewPCG(seed, 0)), zonedPolicy(), seed%2 == 0
		policy.Wanted = 1 + dice.IntN(7)
		members, zones := make([]memberState, 1+dice.IntN(9)), make([]uint, 1+dice.IntN(4))
		for i := range members {
			s, zone := &members[i], dice.IntN(len(zones))
			*s = memberState{ID: testPeer(i), Self: i == 0, Voter: i == 0 || dice.IntN(2) == 0, Up: true, For: time.Hour,
				Tags: map[string]string{"zone": string(rune('a' + zone)), "rack": string(rune('a' + dice.IntN(2)))}}
			if zones[zone] |= 1 << i; !healthy {
				s.Up, s.For = i == 0 || dice.IntN(4) > 0, time.Duration(dice.IntN(60))*time.Second
				s.Down, s.Role = !s.Up && dice.IntN(3) > 0, []api.Role{api.RoleVoter, api.RoleLearner, 9: ""}[dice.IntN(10)]
			}
		}
		steps, after := settle(t, members, policy)
		if up, voters := count(after); len(steps) > 0 && up < quorum(voters) {
			t.Fatalf("seed %d: %v lost the quorum", seed, steps)
		}
		var chosen uint
		for i, s := range after {
			if s.Voter {
				chosen |= 1 << i
			}
		}
		for other := uint(1); healthy && !survivesAll(chosen, zones) && other < 1<<len(members); other++ {
			if bits.OnesCount(other) <= policy.Wanted && survivesAll(other, zones) {
				t.Fatalf("seed %d: the voters %b depend on one of the zones %b, unlike %b", seed, chosen, zones, other)
			}
		}
	}
}

// survivesAll takes sets of members as bits.
func survivesAll(voters uint, zones []uint) bool {
	for _, zone := range zones {
		if bits.OnesCount(voters&^zone) < quorum(bits.OnesCount(voters)) {
			return false
		}
	}
	return true
}

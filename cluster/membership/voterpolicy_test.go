package membership

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

var patient = votePolicy{Wanted: 5, SettleTime: 10 * time.Second, LostTime: 20 * time.Second, MaxLag: 5 * time.Second}

func testPeer(i int) peer.ID {
	digest, err := multihash.Sum(fmt.Append(nil, "peer", i), multihash.SHA2_256, -1)
	if err != nil {
		panic(err)
	}
	return peer.ID(digest)
}

// parseMembers parses a list of members. V is a voter and l a learner, followed by flags: d long
// down, s suspect, n state changed just now, b behind, + role voter, - role learner. The first
// member leads.
func parseMembers(text string) []memberState {
	var out []memberState
	for i, word := range strings.Fields(text) {
		s := memberState{ID: testPeer(i), Voter: word[0] == 'V', Self: i == 0, Up: true, For: time.Hour}
		for _, mark := range word[1:] {
			switch mark {
			case 'd':
				s.Up, s.Down = false, true
			case 's':
				s.Up = false
			case 'n':
				s.For = time.Second
			case 'b':
				s.Lag = time.Minute
			case '+':
				s.Role = api.RoleVoter
			case '-':
				s.Role = api.RoleLearner
			}
		}
		out = append(out, s)
	}
	return out
}

// settle applies decisions until there are none.
func settle(t *testing.T, members []memberState, policy votePolicy) (steps []string, after []memberState) {
	t.Helper()
	after = slices.Clone(members)
	for range 4 * len(members) {
		change, ok := decideVote(after, policy)
		if !ok {
			return steps, after
		}
		i := slices.IndexFunc(after, func(s memberState) bool { return s.ID == change.ID })
		if after[i].Voter == change.Voter || change.Why == "" {
			t.Fatalf("no change: %+v of %+v", change, after[i])
		}
		after[i].Voter = change.Voter
		sign := map[bool]string{true: "+", false: "-"}[change.Voter]
		steps = append(steps, fmt.Sprint(sign, i))
	}
	t.Fatalf("does not converge: %v from %+v", steps, members)
	return nil, nil
}

func TestDecideVote(t *testing.T) {
	for _, test := range []struct{ name, seats, want string }{
		{"alone", "V", ""},
		{"two copies are better than one", "V ln", "+1"},
		{"a young cluster does not wait", "V ln ln", "+1 +2"},
		{"an even number gains nothing", "V V V l", ""},
		{"five", "V V V l l", "+3 +4"},
		{"no more than wanted", "V V V V V l l", ""},
		{"a learner has to settle", "V V V l ln", ""},
		{"a learner has to catch up", "V V V l lb", ""},
		{"a suspect learner waits", "V V V l ls", ""},
		{"a voter that is down for a moment", "V V Vdn l", ""},
		{"a suspect voter", "V V Vs l", ""},
		{"a dead voter of three, no learners", "V V Vd", ""},
		{"a dead voter is replaced", "V V Vd l", "-2 +3"},
		{"a dead voter of five, no learners", "V V V V Vd", ""},
		{"a dead voter of five is replaced", "V V V V Vd l l", "-4 +5"},
		{"two dead of five: three can lose one", "V V V Vd Vd", "-3 -4"},
		{"two dead of five, one in reserve", "V V V Vd Vd l", "-3 -4"},
		{"two dead of five, two in reserve", "V V V Vd Vd l l", "-3 -4 +5 +6"},
		{"the fourth vote goes", "V V V V", "-3"},
		{"the dead fourth vote goes", "V Vd V V", "-1"},
		{"no quorum, no change", "V Vd Vd l l", ""},
		{"role voter displaces a voter", "V V V l+", "+3 -1"},
		{"role voter on a down peer", "V V V ld+", ""},
		{"role learner", "V V- V l", "+3 -1"},
		{"role learner, no replacement", "V V- V", "-1"},
		{"role learner would lose the quorum", "V V- Vdn", ""},
		{"the leader stays", "V- V V l", ""},
	} {
		steps, _ := settle(t, parseMembers(test.seats), patient)
		if got := strings.Join(steps, " "); got != test.want {
			t.Errorf("%s: %s: did %q, want %q", test.name, test.seats, got, test.want)
		}
	}
}

// For any members: no step loses quorum, none reduces the failure margin unless an operator
// requested it, and the final state is optimal.
func TestDecideVoteAtRandom(t *testing.T) {
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	dice := rand.New(rand.NewPCG(seed, 0))
	for range 20_000 {
		policy := patient
		policy.Wanted = 1 + dice.IntN(7)
		members := make([]memberState, 1+dice.IntN(9))
		for i := range members {
			s := &members[i]
			*s = memberState{ID: testPeer(i), Self: i == 0, Voter: i == 0 || dice.IntN(2) == 0, Lag: time.Duration(dice.IntN(7)) * time.Second,
				For: time.Duration(dice.IntN(30)) * time.Second, Up: i == 0 || dice.IntN(3) > 0}
			s.Down = !s.Up && dice.IntN(3) > 0
			if dice.IntN(5) == 0 {
				s.Role = []api.Role{api.RoleVoter, api.RoleLearner}[dice.IntN(2)]
			}
		}
		checkDecision(t, members, policy)
		if t.Failed() {
			t.Fatalf("seats %+v, wanted %d", members, policy.Wanted)
		}
	}
}

func checkDecision(t *testing.T, members []memberState, policy votePolicy) {
	t.Helper()
	now := slices.Clone(members)
	for range 4 * len(members) {
		change, ok := decideVote(now, policy)
		if !ok {
			checkOptimal(t, now, policy)
			return
		}
		i := slices.IndexFunc(now, func(s memberState) bool { return s.ID == change.ID })
		switch s := now[i]; {
		case s.Voter == change.Voter:
			t.Errorf("no change: %+v", change)
		case change.Voter && (!s.Up || s.Role == api.RoleLearner || s.Lag > policy.MaxLag):
			t.Errorf("unfit for a vote: %+v", s)
		case !change.Voter && s.Self:
			t.Error("the leader demoted itself")
		case !change.Voter && s.Down && s.For < policy.LostTime && s.Role != api.RoleLearner:
			t.Errorf("lost its vote too soon: %+v", s)
		}
		now[i].Voter = change.Voter
		if up, voters := count(now); up < quorum(voters) {
			t.Errorf("%+v left %d of %d voters", change, up, voters)
		}
	}
	t.Error("does not converge")
}

func count(members []memberState) (up, voters int) {
	for _, s := range members {
		if s.Voter {
			voters++
			if s.Up {
				up++
			}
		}
	}
	return up, voters
}

// checkOptimal compares the final state with the best choice among the eligible live members.
func checkOptimal(t *testing.T, members []memberState, policy votePolicy) {
	t.Helper()
	up, voters := count(members)
	if up < quorum(voters) {
		return // nothing can be done
	}
	best := 0
	for _, s := range members {
		if s.Voter && !s.Up && !(s.Down && s.For >= policy.LostTime) {
			return // it is given time to come back
		}
		settled := s.For >= policy.SettleTime || voters < 3
		if s.Up && (s.Self || s.Role != api.RoleLearner) && (s.Voter || settled && s.Lag <= policy.MaxLag) {
			best++
		}
	}
	best = min(best, policy.Wanted)
	if outlives := best - quorum(best); up-quorum(voters) < outlives && voters <= policy.Wanted {
		t.Errorf("%d of %d voters are up; %d could be, and outlive %d", up, voters, best, outlives)
	}
}

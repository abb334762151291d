package membership

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/spread"
)

// memberState is the input to voter selection for one member.
type memberState struct {
	ID    peer.ID
	Voter bool
	Role  api.Role      // the role set by an operator; "" means auto
	Self  bool          // the leader
	Up    bool          // healthy and reporting
	Down  bool          // marked down by the failure detector
	For   time.Duration // time in its current state
	Lag   time.Duration // replication lag

	Tags   map[string]string
	Silent bool           // it has not reported its tags
	Sick   api.AlertCause // why it is sick although it is Up, or ""
}

// votePolicy holds the limits for voter selection.
type votePolicy struct {
	Wanted int // maximum number of voters
	// SettleTime is how long a learner must be up before promotion. It does not apply below three voters.
	SettleTime time.Duration
	// LostTime is how long a voter must be down before it can be demoted.
	LostTime time.Duration
	// MaxLag is the most that a learner may lag and be promoted.
	MaxLag time.Duration
	// SpreadBy lists the tags that define failure domains.
	SpreadBy spread.Tags
}

// lost reports whether a member has been down for at least LostTime.
func (p votePolicy) lost(s memberState) bool { return s.Down && s.For >= p.LostTime }

// voteChange is one promotion or demotion.
type voteChange struct {
	ID    peer.ID
	Voter bool // true to promote
	Why   string
}

// decideVote returns the next promotion or demotion, or false if none is needed or safe. Every step
// leaves a majority of the voters up; the next is decided after this one commits.
//
// The target is the largest odd number of live voters up to policy.Wanted: a fourth voter enlarges
// the quorum but tolerates no more failures than three. Two voters are the exception, because every
// write is then on two disks. A dead voter is demoted when a learner can replace it or when fewer
// voters tolerate more failures: five with two dead tolerate none, three live ones tolerate one. A
// healthy voter is replaced only at an operator's request, or to spread the voters better.
func decideVote(members []memberState, policy votePolicy) (voteChange, bool) {
	members = sickAsDown(members)
	var voters, up int
	for _, s := range members {
		if s.Voter {
			voters++
			if s.Up {
				up++
			}
		}
	}
	target, spreads := targetVoters(members, policy, voters)
	if !spreads && !worthwhile(members, target, voters, up) {
		return voteChange{}, false
	}
	var promote, demote *memberState
	for i := range members {
		s := &members[i]
		switch wanted := slices.Contains(target, s.ID); {
		case wanted && !s.Voter:
			promote = betterCandidate(promote, s)
		case !wanted && s.Voter && !s.Up && !policy.lost(*s) && s.Role != api.RoleLearner:
			// Not lost yet; it may return at any moment.
		case !wanted && s.Voter && !s.Self && (demote == nil || demote.Up && !s.Up):
			demote = s
		}
	}
	// Take the step that leaves the larger failure margin. On a tie, demote a dead voter first so that
	// the quorum does not grow, but keep a healthy voter until its successor votes.
	add, drop := -1, -1
	if promote != nil {
		add = up + 1 - quorum(voters+1)
	}
	if demote != nil {
		drop = up - quorum(voters-1)
		if demote.Up {
			drop--
		}
	}
	switch {
	case drop >= 0 && (drop > add || drop == add && !demote.Up):
		return voteChange{ID: demote.ID, Why: whyDemoted(*demote)}, true
	case add >= 0:
		return voteChange{ID: promote.ID, Voter: true, Why: whyPromoted(*promote)}, true
	}
	return voteChange{}, false
}

// sickAsDown returns the members with the sick ones marked as down, so that they get no vote and are replaced. A
// voter that is only slow stays up while the quorum needs it.
func sickAsDown(members []memberState) []memberState {
	var voters, healthy int
	for _, s := range members {
		if s.Voter {
			if voters++; s.Up && s.Sick == "" {
				healthy++
			}
		}
	}
	members = slices.Clone(members)
	for i := range members {
		s := &members[i]
		needed, slow := s.Voter && healthy < quorum(voters), s.Sick == api.CauseSickSlowDisk || s.Sick == api.CauseSickLinks
		if s.Sick != "" && !(needed && slow) {
			s.Up, s.Down = false, !needed && s.Role != api.RoleVoter
		}
	}
	return members
}

// quorum returns the majority of n voters.
func quorum(n int) int { return n/2 + 1 }

// targetVoters returns the members that should vote, and whether they are spread better than the voters.
func targetVoters(members []memberState, policy votePolicy, voters int) (target []peer.ID, spreads bool) {
	var eligible, live []int
	uncertain := false // a voter may return at any moment, or its zone is unknown
	for i, s := range members {
		settled := s.For >= policy.SettleTime || voters < 3
		switch {
		case s.Role == api.RoleLearner && !s.Self:
		case s.Voter && !policy.lost(s),
			!s.Voter && s.Up && settled && s.Lag <= policy.MaxLag:
			eligible, uncertain = append(eligible, i), uncertain || !s.Up || s.Silent
		}
		if s.Voter && s.Up {
			live = append(live, i)
		}
	}
	slices.SortFunc(eligible, func(i, j int) int {
		a, b := &members[i], &members[j]
		return cmp.Or(compareBool(b.Self, a.Self), compareBool(b.Role == api.RoleVoter, a.Role == api.RoleVoter),
			compareBool(b.Voter, a.Voter), compareBool(b.Up, a.Up), cmp.Compare(a.Lag, b.Lag), strings.Compare(string(a.ID), string(b.ID)))
	})
	fixed := 0
	for _, i := range eligible {
		if s := &members[i]; s.Self || s.Role == api.RoleVoter || s.Voter && uncertain {
			fixed++
		}
	}
	domains := spread.New(policy.SpreadBy, len(members), func(i int) map[string]string { return members[i].Tags })
	chosen := domains.Voters(eligible, fixed, policy.Wanted)
	for _, i := range chosen {
		target = append(target, members[i].ID)
	}
	return target, !uncertain && fixed <= len(chosen) && spreadsBetter(domains, chosen, live, voters)
}

// spreadsBetter reports whether the quorum of target depends on fewer zones than that of the live voters, or else
// is as large and shares fewer failure domains.
func spreadsBetter(domains *spread.Domains, target, live []int, voters int) bool {
	zones := domains.Zones()
	if now, then := spread.Essential(zones, live, voters), spread.Essential(zones, target, len(target)); then != now {
		return then < now && len(target) >= 3
	}
	return len(target) >= 3 && len(target) == len(live) && domains.TotalOverlap(target) < domains.TotalOverlap(live)
}

// VotersAmong returns how many of the live peers should vote: at most wanted, and odd if more than two.
func VotersAmong(live, wanted int) int { return spread.VotersAmong(live, wanted) }

// compareBool orders false before true.
func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// worthwhile reports whether the target improves on the current voters. Every change is a risk, and
// a dead voter may soon return, so changes without gain are skipped.
func worthwhile(members []memberState, target []peer.ID, voters, up int) bool {
	targetUp := 0
	for _, s := range members {
		wanted := slices.Contains(target, s.ID)
		if wanted && s.Up {
			targetUp++
		}
		if s.Voter && !wanted && s.Role == api.RoleLearner || wanted && !s.Voter && s.Role == api.RoleVoter {
			return true // requested by an operator
		}
	}
	now, then := up-quorum(voters), targetUp-quorum(len(target))
	switch {
	case then != now:
		return then > now
	case voters < 3:
		return len(target) > voters
	}
	return voters%2 == 0 && voters > len(target) && targetUp == len(target)
}

func betterCandidate(a, b *memberState) *memberState {
	if a == nil || compareBool(b.Role == api.RoleVoter, a.Role == api.RoleVoter) > 0 ||
		(a.Role == api.RoleVoter) == (b.Role == api.RoleVoter) && b.Lag < a.Lag {
		return b
	}
	return a
}

func whyDemoted(s memberState) string {
	switch {
	case s.Role == api.RoleLearner:
		return "an operator set its role to learner"
	case s.Down:
		return "it has been down or sick for " + s.For.Round(time.Second).String()
	}
	return "another voter replaces it, or the number of voters would be even"
}

func whyPromoted(s memberState) string {
	if s.Role == api.RoleVoter {
		return "an operator set its role to voter"
	}
	return "it is healthy and has caught up"
}

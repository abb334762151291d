package survival

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/spread"
)

// Voters describes the Raft configuration. Members may be nil, and no zone is reported then.
type Voters struct {
	Members func() []api.RaftMember
	Wanted  int // the most that the cluster may have
}

// members is the state of all members at one moment. The lists of numbers are indexes of all.
type members struct {
	all     []allocator.Candidate
	views   []api.PeerView
	at      map[peer.ID]int
	domains *spread.Domains
	zones   []spread.Zone

	up         []int
	doubtful   []int // sick or suspect: they may serve reads now, but nothing should depend on them
	usable     []int // they can take new replicas
	voters     []int
	liveVoters []int
}

func (s *Survey) members() *members {
	m := &members{at: map[peer.ID]int{}}
	if s.Voters.Members == nil {
		return m
	}
	m.all, _ = s.Pins.Look(nil)
	slices.SortFunc(m.all, func(a, b allocator.Candidate) int { return cmp.Compare(a.ID, b.ID) })
	configured := s.Voters.Members()
	var known map[string]string
	for i, member := range m.all {
		view, _ := s.Peers.View(member.ID)
		m.at[member.ID], m.views = i, append(m.views, view)
		if view.Report.Version != "" {
			known = member.Tags
		}
		up := view.State == api.PeerUp && !view.Report.Stopping && view.Sick == nil &&
			!view.Report.Wall.IsZero() // a new leader clears it until the next report
		if up {
			m.up = append(m.up, i)
		} else if !view.State.Lost() {
			m.doubtful = append(m.doubtful, i)
		}
		if up && member.Usable {
			m.usable = append(m.usable, i)
		}
		if slices.ContainsFunc(configured, func(c api.RaftMember) bool { return c.ID == member.ID && c.Voter }) {
			if m.voters = append(m.voters, i); up {
				m.liveVoters = append(m.liveVoters, i)
			}
		}
	}
	m.domains = spread.New(s.Defaults.SpreadBy, len(m.all), func(i int) map[string]string {
		if m.silent(i) { // it must not form a zone of its own
			return known
		}
		return m.all[i].Tags
	})
	m.zones = m.domains.Zones()
	for _, zone := range m.zones {
		for i := range zone.Has {
			zone.Has[i] = zone.Has[i] && !m.silent(i)
		}
	}
	slices.SortFunc(m.zones, func(a, b spread.Zone) int { return cmp.Compare(a.Name, b.Name) })
	return m
}

// silent reports whether the tags of a member are unknown, because it has never reported.
func (m *members) silent(i int) bool { return m.views[i].Report.Version == "" }

// connectedWithout reports whether some peer outside a zone has a direct path to a quorum there, for which it can relay.
func (m *members) connectedWithout(zone spread.Zone) bool {
	indirect := func(a, b int) bool {
		report, to := &m.views[a].Report, m.all[b].ID
		return slices.Contains(report.Vitals.Relayed, to) ||
			slices.ContainsFunc(report.Conditions, func(c api.Condition) bool { return c.Name == api.AlertLink && c.Subject == to.String() })
	}
	return slices.ContainsFunc(m.up, func(relay int) bool {
		direct := slices.DeleteFunc(slices.Clone(m.liveVoters), func(voter int) bool { return indirect(relay, voter) || indirect(voter, relay) })
		return !zone.Has[relay] && zone.QuorumWithout(direct, len(m.voters))
	})
}

// topology identifies the zones and the peers that are up. A count is valid only while it stays the same.
func (m *members) topology() string { return fmt.Sprint(m.at, m.zones, m.up, m.doubtful) }

// activity identifies what else a count depends on, apart from the pinset.
func (m *members) activity() string {
	var text []byte
	for i, member := range m.all {
		report := m.views[i].Report
		text = fmt.Append(text, member.Usable, member.Live, member.Resting, report.Process, len(report.Doubts), len(report.Conditions), m.looked(i))
		if work := report.Workload; work != nil {
			text = fmt.Append(text, " ", work.Pinned, work.Total.ReplicasPinned)
		}
	}
	return string(text)
}

// looked returns the log index up to which a member lists every pin that it lacks.
func (m *members) looked(i int) uint64 {
	return *cmp.Or(m.views[i].Report.Looked, &m.views[i].Report.Applied)
}

package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts/catalog"
)

// probes holds the results of a health check's calls. It is zero for an overview, which makes none.
type probes struct {
	answers   map[peer.ID]api.ID // Error is set if the peer did not answer
	quorumErr error

	failingWebhooks uint64 // of tenants
}

// worstFirst orders the statuses of problems.
var worstFirst = []api.HealthStatus{api.HealthCritical, api.HealthDegraded, api.HealthUnknown}

func (s *snapshot) verdict(found probes) api.Verdict {
	problems := []api.HealthProblem{}
	for _, member := range s.Peers {
		problems = append(problems, s.peerProblems(member, found)...)
	}
	for _, alert := range s.Alerts {
		if !alert.Tenant && !catalog.Of(alert.Name).Notice && !s.superseded(alert) {
			problems = append(problems, s.alertProblem(alert))
		}
	}
	problems = slices.Concat(s.leaderProblems(found), problems, s.replicaProblems(), s.publicProblems())
	problems = append(problems, s.unconfirmedAlerts(problems)...)
	if len(problems) == 0 {
		problems = s.uncountedZones(found)
	}
	// An absent peer, then an absent disk, comes first among equals, because it usually causes the other problems.
	absent := func(p api.HealthProblem) int {
		return slices.Index([]string{api.AlertDisk, api.ProblemUnresponsive, api.AlertPing}, p.Name)
	}
	slices.SortStableFunc(problems, func(a, b api.HealthProblem) int {
		return cmp.Or(slices.Index(worstFirst, a.Status)-slices.Index(worstFirst, b.Status), absent(b)-absent(a))
	})
	if len(problems) == 0 {
		return api.Verdict{Status: api.HealthHealthy, Problems: []api.HealthProblem{}, Activities: s.activities(found), TenantProblems: s.tenantProblems(found),
			Notices: s.notices(), Zones: s.zones(), Public: s.publicPeers(),
			Summary: fmt.Sprintf("The cluster is healthy: %s up, with %s.", count(uint64(len(s.Peers)), "peer is", "peers are"), count(s.Pins, "pin", "pins"))}
	}
	return api.Verdict{Status: problems[0].Status, Summary: summarize(problems), Problems: problems, Activities: s.activities(found),
		TenantProblems: s.tenantProblems(found), Notices: s.notices(), Zones: s.zones(), Public: s.publicPeers()}
}

// summarize returns a sentence that names the worst problem and counts the others.
func summarize(problems []api.HealthProblem) string {
	text := "The cluster is degraded: "
	switch problems[0].Status {
	case api.HealthCritical:
		text = "The cluster is in a critical state: "
	case api.HealthUnknown:
		text = "The cluster's health is unknown: "
	}
	text += problems[0].Summary
	if more := len(problems) - 1; more > 0 {
		text += " (and " + count(uint64(more), "more problem", "more problems") + ")"
	}
	return text + "."
}

// leaderProblems reports a missing leader at once; its alert takes seconds.
func (s *snapshot) leaderProblems(found probes) []api.HealthProblem {
	switch {
	case s.hasAlert(s.self, api.AlertNoLeader):
		return nil
	case !s.hasLeader:
		return []api.HealthProblem{s.alertProblem(api.Alert{Name: api.AlertNoLeader, Peer: s.self,
			Message: "this peer has no leader, so writes wait or fail. An election takes a few seconds if a majority of the voters is up"})}
	case found.quorumErr != nil:
		return []api.HealthProblem{{Name: api.ProblemNoQuorum, Status: api.HealthUnknown,
			Summary: "the leader did not confirm its quorum in time", Message: found.quorumErr.Error(),
			Remedy: "Check again. If it persists, check the leader's load and the network between the voters."}}
	case !slices.ContainsFunc(s.Peers, func(p api.PeerOverview) bool { return p.ID == s.self }):
		return []api.HealthProblem{{Name: api.ProblemUnreported, Status: api.HealthUnknown,
			Summary: "this peer is not in its own member list", Message: "the peer is starting or joining, or it was removed",
			Remedy: "Check again, or ask another peer."}}
	}
	return nil
}

// hasAlert reports whether a peer has reported an alert. The leader's alerts count whichever peer reported them.
func (s *snapshot) hasAlert(of peer.ID, name string) bool {
	return slices.ContainsFunc(s.Alerts, func(a api.Alert) bool {
		return a.Name == name && !a.Tenant && (a.Peer == of || api.RaisedByLeader(name))
	})
}

// peerProblems returns what is wrong with a peer or unknown about it, apart from its alerts.
func (s *snapshot) peerProblems(member api.PeerOverview, found probes) []api.HealthProblem {
	view, answer, name := s.views[member.ID], found.answers[member.ID], displayName(member.Name, member.ID)
	problem := api.HealthProblem{Name: api.ProblemUnresponsive, Status: api.HealthDegraded, Peer: member.ID, PeerName: member.Name,
		Remedy: "Unless it is restarting, check its process, its load and its network."}
	switch {
	case s.hasAlert(member.ID, api.AlertPing), s.hasAlert(member.ID, api.AlertIPFS), s.hasAlert(member.ID, api.AlertSick):
		return nil
	case answer.Error != "":
		problem.Summary, problem.Message = name+" does not respond", answer.Error
	case !s.hasLeader:
		return nil // reports pass through the leader, whose absence is already a problem
	case view.Report.Stopping && member.State != api.PeerUnknown:
		problem.Summary, problem.Message = name+" has stopped", "the peer announced its shutdown and has not reported since"
	case member.State == api.PeerUnknown, view.Report.Wall.IsZero(): // a new leader clears Wall until the next report
		problem.Name, problem.Status = api.ProblemUnreported, api.HealthUnknown
		problem.Summary, problem.Message = "there is no current report of "+name, "the leader is new, or has not answered this peer recently"
		problem.Remedy = "Check again in a few seconds. If it persists, check the network between the peers."
	case member.State != api.PeerUp:
		problem.Summary, problem.Message, problem.Since = name+" is suspect", "the leader has missed reports of the peer", member.Since
	default:
		return s.newAlerts(member, answer)
	}
	return []api.HealthProblem{problem}
}

// newAlerts returns the alerts that a peer named in its answer but has not reported yet.
func (s *snapshot) newAlerts(member api.PeerOverview, answer api.ID) (out []api.HealthProblem) {
	for _, name := range answer.Alerts {
		// A peer learns of its own ping alert from the leader, and may have the older view.
		if name != api.AlertPing && !s.hasAlert(member.ID, name) {
			out = append(out, s.alertProblem(api.Alert{Name: name, Peer: member.ID, PeerName: member.Name,
				Message: "the peer has just raised this alert; check again for the details"}))
		}
	}
	return out
}

func (s *snapshot) replicaProblems() (out []api.HealthProblem) {
	if s.removedReplicas > 0 {
		out = append(out, api.HealthProblem{Name: api.ProblemRemovedHolders, Status: api.HealthDegraded,
			Summary: count(s.removedReplicas, "replica is", "replicas are") + " still allocated to removed peers",
			Message: "these pins have fewer copies than they should until the leader has reallocated them",
			Remedy:  "Wait for the repair; 'cluster-ctl repair status' shows what delays it."})
	}
	if total := s.Replicas.Failed - s.Replicas.TenantFailed; total > 0 {
		var where []string
		for _, member := range s.Peers {
			if failed := member.Replicas.Failed - member.Replicas.TenantFailed; failed > 0 {
				where = append(where, fmt.Sprintf("%s on %s", humanize.Comma(int64(failed)), displayName(member.Name, member.ID)))
			}
		}
		out = append(out, api.HealthProblem{Name: api.ProblemPinErrors, Status: api.HealthDegraded,
			Summary: count(total, "replica", "replicas") + " could not be pinned",
			Message: "failed replicas, which are retried automatically: " + strings.Join(where, ", "),
			Remedy:  listFailed + ", and make their content available or unpin them."})
	}
	return out
}

func displayName(name string, id peer.ID) string { return cmp.Or(name, id.String()) }

// count formats a number with its noun, such as "1 pin" or "1,200 pins".
func count(n uint64, singular, plural string) string {
	return humanize.Comma(int64(n)) + " " + english.PluralWord(int(min(n, 2)), singular, plural)
}

package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts/catalog"
)

const listFailed = "List them with 'cluster-ctl status --filter pin_error --all-namespaces'"

// alertProblem returns the health problem of an alert.
func (s *snapshot) alertProblem(alert api.Alert) api.HealthProblem {
	kind := catalog.Of(alert.Name)
	if alert.Name == api.AlertNoLeader && alert.Peer == s.self {
		kind.Summary, kind.Critical = "this peer cannot reach a leader, so its writes fail", true
	}
	out := api.HealthProblem{Name: alert.Name, Status: api.HealthDegraded, Since: alert.TriggeredAt,
		Message: cmp.Or(alert.Detail, alert.Message), Remedy: cmp.Or(alert.Remedy, kind.Remedy),
		Summary: strings.Replace(kind.Summary, "PEER", displayName(alert.PeerName, alert.Peer), 1)}
	if alert.Name == api.AlertReplicas { // the allocator knows no names
		out.Message = s.withNames(out.Message)
	}
	if kind.Critical {
		out.Status = api.HealthCritical
	}
	if !kind.Leader {
		out.Peer, out.PeerName = alert.Peer, alert.PeerName
	}
	return out
}

// withNames replaces the IDs of members in text with their names.
func (s *snapshot) withNames(text string) string {
	var pairs []string
	for _, member := range s.Peers {
		pairs = append(pairs, member.ID.String(), displayName(member.Name, member.ID))
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// superseded reports whether an alert is from the last report of a former leader, and the current one has
// raised it too.
func (s *snapshot) superseded(alert api.Alert) bool {
	return alert.Peer != s.leader && api.RaisedByLeader(alert.Name) &&
		slices.ContainsFunc(s.Alerts, func(a api.Alert) bool { return a.Peer == s.leader && alerts.KeyOf(a) == alerts.KeyOf(alert) })
}

// unconfirmedAlerts returns the leader's alerts that are recorded as started, that the current leader has
// neither raised nor ended, and whose kind is not among the known problems.
func (s *snapshot) unconfirmedAlerts(known []api.HealthProblem) (out []api.HealthProblem) {
	open, starts := alerts.Recorded(s.ongoing)
	for _, gone := range new(alerts.Tracker).Update(s.Alerts, open, nil).Unconfirmed {
		kind := catalog.Of(gone.Name)
		same := func(p api.HealthProblem) bool { return p.Name == gone.Name }
		if !kind.Leader || kind.Notice || gone.Subject == api.SubjectTenants || slices.ContainsFunc(known, same) || slices.ContainsFunc(out, same) {
			continue
		}
		out = append(out, api.HealthProblem{Name: gone.Name, Status: api.HealthUnknown, Since: starts[gone.Key].Time,
			Summary: "the leader is checking whether the alert " + gone.Name + " still applies",
			Message: "the alert has not ended: " + kind.Summary,
			Remedy:  fmt.Sprintf("Check again. The leader raises or ends the alert within %.0f seconds.", kind.EndDelay().Seconds())})
	}
	return out
}

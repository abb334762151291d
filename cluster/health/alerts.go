package health

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
	"github.com/holdfast-ipfs/holdfast/internal/version/oldtext"
)

// Alerts returns the active alerts, newest first. Alerts about other peers come from the leader's
// view; those about this peer come from its current local state.
func (c *Health) Alerts() []api.Alert {
	out := []api.Alert{}
	selfSeen := false
	seen := c.deps.Wall()
	c.deps.Peers.WithView(func(views []api.PeerView) {
		for _, view := range views {
			if view.Report.Peer == c.cfg.Self {
				selfSeen = true
				c.applyLocalState(&view)
			}
			out = append(out, c.alertsOf(view, seen)...)
		}
	})
	if !selfSeen { // no view from a leader yet
		view := api.PeerView{Report: api.PeerReport{Peer: c.cfg.Self, Name: c.cfg.Name}}
		c.applyLocalState(&view)
		out = append(out, c.alertsOf(view, seen)...)
	}
	slices.SortStableFunc(out, func(a, b api.Alert) int { return b.TriggeredAt.Compare(a.TriggeredAt) })
	return out
}

// applyLocalState replaces the last reported health of this peer with its current health.
func (c *Health) applyLocalState(view *api.PeerView) {
	if sickness.OfDisk(view.Sick) {
		return // the components may be blocked
	}
	nodeErr, cause := c.nodeError(context.Background())
	if nodeErr != "" && (view.Report.NodeError == "" || view.Since.IsZero()) {
		view.Since = c.deps.Wall()
	}
	view.Report.NodeError, view.Report.NodeCause = nodeErr, cause
	view.Report.Backup, view.Report.Conditions = c.localBackup(), c.conditions.current(c.deps.Wall())
}

// nodeCondition returns the alert about an IPFS node that is not working.
func nodeCondition(why string, cause api.AlertCause, since time.Time) []api.Condition {
	return alerts.Raise(api.Condition{Name: api.AlertIPFS, Cause: cause, Since: since, Detail: "the peer's IPFS node is not working: " + why})
}

func (c *Health) localBackup() *api.BackupReport {
	if c.deps.Backup == nil {
		return nil
	}
	report := c.deps.Backup()
	return &report
}

// alertsOf returns the alerts for one peer's view, which was taken at time seen.
func (c *Health) alertsOf(view api.PeerView, seen time.Time) []api.Alert {
	var out []api.Alert
	report := view.Report
	for _, one := range c.conditionsOf(view) {
		if one.Tenant {
			const prefix = "of tenants only: "
			one.Message, one.Detail = prefix+one.Message, prefix+one.Detail
		}
		alert := api.Alert{Name: one.Name, Peer: report.Peer, PeerName: report.Name, TriggeredAt: one.Since.UTC(), Expire: one.Since.UnixNano(),
			Message: one.Message, Subject: one.Subject, Tenant: one.Tenant,
			Cause: one.Cause, Count: one.Count, Cids: one.Cids, Detail: one.Detail, Remedy: one.Remedy}
		if report.Version != "" { // the peer has reported at least once
			alert.ReceivedAt = seen.Add(-view.Silent).UnixNano()
		}
		if one.Name == api.AlertBackup && report.Backup != nil && !report.Backup.LastGood.IsZero() {
			alert.LastGood = &report.Backup.LastGood
		}
		out = append(out, alert)
	}
	return out
}

// conditionsOf returns what the leader has noticed about a peer, and what the peer has reported.
func (c *Health) conditionsOf(view api.PeerView) (out []api.Condition) {
	report := view.Report
	if view.State == api.PeerDown {
		out = alerts.Raise(api.Condition{Name: api.AlertPing, Since: view.Since, Cause: api.AlertCause(view.Absence()),
			Detail: "the peer is down: " + view.Absence().Detail()})
	}
	if !view.Twin.IsZero() {
		out = append(out, alerts.Raise(api.Condition{Name: api.AlertTwin, Since: view.Twin,
			Detail: "duplicate identity: two processes are using this peer's key, or were in the last ten minutes, " +
				"because its data directory or machine was copied. They can vote twice, which can lose committed writes"})...)
	}
	if report.Peer != c.cfg.Self && (view.State == api.PeerDown || view.State == api.PeerUnknown) {
		return out // its last report is stale; a missing leader is a separate alert
	}
	out = append(out, sickCondition(view.Sick)...)
	if report.NodeError != "" {
		out = append(out, nodeCondition(report.NodeError, oldtext.NodeCause(report), view.Since)...)
	}
	if backup := report.Backup; backup != nil && backup.Error != "" {
		out = append(out, alerts.Raise(api.Condition{Name: api.AlertBackup, Since: backup.Since, Detail: "pinset backups are failing: " + backup.Error})...)
	}
	for _, one := range report.Conditions {
		if one.Detail == "" { // from or through a peer of an older release
			one.Cids = oldtext.Cids(one)
			one = alerts.Raise(one)[0]
		}
		out = append(out, one)
	}
	offline := slices.ContainsFunc(report.Conditions, func(c api.Condition) bool { return c.Name == api.AlertNoPublicPeers })
	if !offline { // that alert is the cause of the notices about the public network
		out = append(out, report.Notices...)
	}
	return out
}

// maxConditions limits the alerts that a peer lists in one report to the leader.
const maxConditions = 64

// conditions collects this peer's alert conditions and tracks when each began.
type conditions struct {
	own      func() []api.Condition // conditions detected by this package; may be nil
	external func() []api.Condition // conditions of other components; may be nil

	mu    sync.Mutex
	since map[[2]string]time.Time // start times, by name and subject
}

// current returns the active conditions, sorted by name and subject, with their start times. A
// condition that clears and recurs gets a new start time.
func (c *conditions) current(wall time.Time) []api.Condition {
	var found []api.Condition
	for _, source := range []func() []api.Condition{c.own, c.external} {
		if source != nil {
			found = append(found, source()...)
		}
	}
	if slices.ContainsFunc(found, func(c api.Condition) bool { return c.Name == api.AlertNotMember }) {
		// The cluster may well have a leader, and the remedy for a lost quorum would split it.
		found = slices.DeleteFunc(found, func(c api.Condition) bool { return c.Name == api.AlertNoLeader })
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	since := make(map[[2]string]time.Time, len(found))
	for i := range found {
		key := [2]string{found[i].Name, found[i].Subject}
		began, known := c.since[key]
		switch {
		case !found[i].Since.IsZero(): // the component supplied its own start time
			began = found[i].Since.UTC()
		case !known:
			began = wall.UTC()
		}
		since[key], found[i].Since = began, began
	}
	c.since = since
	slices.SortStableFunc(found, func(a, b api.Condition) int {
		switch { // the tenants' alerts must not displace the cluster's
		case a.Tenant && !b.Tenant:
			return 1
		case b.Tenant && !a.Tenant:
			return -1
		}
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Subject, b.Subject))
	})
	if more := len(found) - maxConditions; more > 0 {
		found = found[:maxConditions]
		last := &found[maxConditions-1]
		note := fmt.Sprintf(" (and %d more alerts not listed)", more)
		last.Message, last.Detail = last.Message+note, cmp.Or(last.Detail, last.Message)+note
	}
	return found
}

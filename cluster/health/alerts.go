package health

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Alerts returns the active alerts, newest first. Alerts about other peers come from the leader's
// view; those about this peer come from its current local state.
func (c *Health) Alerts() []api.Alert {
	out := []api.Alert{}
	selfSeen := false
	views, seen := c.monitor.View(), c.wall()
	for _, view := range views {
		if view.Report.Peer == c.cfg.Self {
			selfSeen = true
			c.applyLocalState(&view)
		}
		out = append(out, c.alertsOf(view, seen)...)
	}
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
	nodeErr := c.nodeError(context.Background())
	if nodeErr != "" && (view.Report.NodeError == "" || view.Since.IsZero()) {
		view.Since = c.wall()
	}
	view.Report.NodeError, view.Report.Backup, view.Report.Conditions = nodeErr, c.localBackup(), c.conditions.current(c.wall())
}

const nodeErrorPrefix = "the peer's IPFS node is not working: "

func (c *Health) localBackup() *api.BackupReport {
	if c.backup == nil {
		return nil
	}
	report := c.backup()
	return &report
}

// alertsOf returns the alerts for one peer's view, which was taken at time seen.
func (c *Health) alertsOf(view api.PeerView, seen time.Time) []api.Alert {
	var out []api.Alert
	report := view.Report
	add := func(name string, since time.Time, message string, lastGood *time.Time) {
		alert := api.Alert{Name: name, Peer: report.Peer, PeerName: report.Name, TriggeredAt: since.UTC(), Expire: since.UnixNano(),
			Message: message, LastGood: lastGood}
		if report.Version != "" { // the peer has reported at least once
			alert.ReceivedAt = seen.Add(-view.Silent).UnixNano()
		}
		out = append(out, alert)
	}
	if view.State == api.PeerDown {
		add(api.AlertPing, view.Since, "the peer is down: "+view.Absence().Text()+". Restart it. If it is permanently lost, remove it with 'cluster-ctl peers rm' and join a replacement", nil)
	}
	if !view.Twin.IsZero() {
		add(api.AlertTwin, view.Twin, "duplicate identity: two processes are using this peer's key, or were in the last ten minutes, "+
			"because its data directory or machine was copied. They can vote twice, which can lose committed writes. "+
			"Stop the copy now, move its data directory away and join it as a new peer", nil)
	}
	if report.Peer != c.cfg.Self && (view.State == api.PeerDown || view.State == api.PeerUnknown) {
		return out // its last report is stale; a missing leader is a separate alert
	}
	if report.NodeError != "" {
		add(api.AlertIPFS, view.Since, nodeErrorPrefix+report.NodeError, nil)
	}
	if backup := report.Backup; backup != nil && backup.Error != "" {
		var lastGood *time.Time
		if !backup.LastGood.IsZero() {
			lastGood = &backup.LastGood
		}
		add(api.AlertBackup, backup.Since, "pinset backups are failing: "+backup.Error, lastGood)
	}
	for _, condition := range report.Conditions {
		add(condition.Name, condition.Since, condition.Message, nil)
		out[len(out)-1].Subject = condition.Subject
	}
	return out
}

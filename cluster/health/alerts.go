package health

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Alerts lists what an operator should look at now, newest first: what the
// leader told of the peers, and what this peer knows of itself.
func (c *Health) Alerts() []api.Alert {
	out := []api.Alert{}
	selfSeen := false
	views, seen := c.monitor.View(), c.wall()
	for _, view := range views {
		if view.Report.Peer == c.cfg.Self {
			selfSeen = true
			c.knowBetter(&view)
		}
		out = append(out, c.alertsOf(view, seen)...)
	}
	if !selfSeen { // no leader has spoken yet
		view := api.PeerView{Report: api.PeerReport{Peer: c.cfg.Self, Name: c.cfg.Name}}
		c.knowBetter(&view)
		out = append(out, c.alertsOf(view, seen)...)
	}
	slices.SortStableFunc(out, func(a, b api.Alert) int { return b.TriggeredAt.Compare(a.TriggeredAt) })
	return out
}

// knowBetter replaces what the leader was told of this peer by what is so now.
func (c *Health) knowBetter(view *api.PeerView) {
	broken := c.nodeError(context.Background())
	if broken != "" && (view.Report.NodeError == "" || view.Since.IsZero()) {
		view.Since = c.wall()
	}
	view.Report.NodeError, view.Report.Backup, view.Report.Conditions = broken, c.localBackup(), c.conditions.now(c.wall())
}

const nodeBroken = "the peer's IPFS node cannot work: "

func (c *Health) localBackup() *api.BackupReport {
	if c.backup == nil {
		return nil
	}
	report := c.backup()
	return &report
}

// alertsOf are those of a view that was taken at a time.
func (c *Health) alertsOf(view api.PeerView, seen time.Time) []api.Alert {
	var out []api.Alert
	report := view.Report
	add := func(name string, since time.Time, message string, lastGood *time.Time) {
		alert := api.Alert{Name: name, Peer: report.Peer, PeerName: report.Name, TriggeredAt: since.UTC(), Expire: since.UnixNano(),
			Message: message, LastGood: lastGood}
		if report.Version != "" { // it has reported
			alert.ReceivedAt = seen.Add(-view.Silent).UnixNano()
		}
		out = append(out, alert)
	}
	if view.State == api.PeerDown {
		add(api.AlertPing, view.Since, "the peer is down: "+view.Absence().Text()+". If it is lost for good, remove it with 'cluster-ctl peers rm' and let another join", nil)
	}
	if !view.Twin.IsZero() {
		add(api.AlertTwin, view.Twin, "two processes run with the key of this peer, or did so within the last ten minutes: its folder or its machine was copied. "+
			"Stop the copy at once, move its folder away and let it join as a new peer: two that are one peer can vote twice, and what the cluster has agreed on may be lost", nil)
	}
	if report.Peer != c.cfg.Self && (view.State == api.PeerDown || view.State == api.PeerUnknown) {
		return out // what it said before is old; that nobody tells is an alert of this peer
	}
	if report.NodeError != "" {
		add(api.AlertIPFS, view.Since, nodeBroken+report.NodeError, nil)
	}
	if backup := report.Backup; backup != nil && backup.Error != "" {
		var lastGood *time.Time
		if !backup.LastGood.IsZero() {
			lastGood = &backup.LastGood
		}
		add(api.AlertBackup, backup.Since, "backups of the pinset fail: "+backup.Error, lastGood)
	}
	for _, condition := range report.Conditions {
		add(condition.Name, condition.Since, condition.Message, nil)
		out[len(out)-1].Subject = condition.Subject
	}
	return out
}

package leading

import (
	"context"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	// reminderDelay is how long a peer in maintenance must be up again before an alert says so.
	reminderDelay = 10 * time.Minute
	// expiredRetention is how long an expired maintenance stays in the list.
	expiredRetention = 24 * time.Hour
)

// Maintain lists the maintenance windows, after starting or ending one if req says so. Errors:
// no_leader; invalid; not_found; unsupported, while the cluster has peers of an earlier version.
func (c *Duties) Maintain(ctx context.Context, req api.MaintenanceRequest) ([]api.Maintenance, error) {
	if err := c.deps.Agreement.Leads(); err != nil {
		return nil, err
	}
	if err := req.Validate(); err != nil {
		return nil, err
	}
	if req.Begin || req.End {
		var span api.Span
		if req.Begin {
			if req.For == 0 {
				req.For = api.DefaultMaintenance
			}
			now := c.deps.Peers.Now().UTC().Truncate(time.Second)
			span = api.Span{Since: now, Until: now.Add(req.For.Round(time.Second))}
		}
		if _, err := c.deps.Agreement.Propose(ctx, state.SetMaintenanceCommand{ID: req.Peer, Span: span}); err != nil {
			return nil, err
		}
		c.deps.Logger.Info("maintenance", "peer", req.Peer, "name", c.deps.Peers.NameOf(req.Peer), "begun", req.Begin, "until", span.Until)
	}
	return c.maintenance()
}

// maintenance lists the cluster-wide window, if any, and those of the members.
func (c *Duties) maintenance() ([]api.Maintenance, error) {
	members, err := c.deps.State.Members()
	if err != nil {
		return nil, err
	}
	now := c.deps.Peers.Now()
	var out []api.Maintenance
	add := func(id peer.ID, span api.Span, view api.PeerView) {
		ended := now.Sub(span.Until)
		if span.Until.IsZero() || ended >= expiredRetention && view.State != api.PeerDown {
			return
		}
		out = append(out, api.Maintenance{Peer: id, PeerName: c.deps.Peers.NameOf(id), On: ended < 0, Since: span.Since, Until: span.Until,
			Note: reminder(span, now, view.State, time.Since(view.Since))})
	}
	add("", c.deps.State.Maintenance(), api.PeerView{})
	for _, member := range members {
		view, _ := c.deps.Peers.View(member.ID)
		add(member.ID, member.Maintenance, view)
	}
	return out, nil
}

// reminder returns advice about a maintenance that seems forgotten, or "". The peer has been in
// state for the duration lasts.
func reminder(span api.Span, now time.Time, state api.PeerState, lasts time.Duration) string {
	switch on := span.Holds(now); {
	case on && state == api.PeerUp && lasts >= reminderDelay && lasts < now.Sub(span.Since):
		return fmt.Sprintf("the peer has been back for %s; if the work is done, run 'cluster-ctl maintenance off'", lasts.Round(time.Minute))
	case !on && state == api.PeerDown:
		return "it expired while the peer is still down, so its pins are being reallocated. " +
			"Start the peer, or extend the maintenance with 'cluster-ctl maintenance on'"
	}
	return ""
}

// maintenanceConditions returns alerts for maintenance that was left on or expired too early.
func (c *Duties) maintenanceConditions() []api.Condition {
	if c.deps.Agreement.Leads() != nil {
		return nil
	}
	all, err := c.maintenance()
	if err != nil {
		return nil // the database is being closed
	}
	var out []api.Condition
	for _, m := range all {
		if m.Note != "" {
			out = append(out, alerts.Raise(api.Condition{Name: api.AlertMaintenance, Subject: m.Peer.String(),
				Message: fmt.Sprintf("maintenance of %s until %s: %s", c.deps.Peers.Called(m.Peer), m.Until.Format(time.RFC3339), m.Note)})...)
		}
	}
	return out
}

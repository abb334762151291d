package health

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
)

// sickCondition returns the alert about a sick peer, or nil for a healthy one.
func sickCondition(sick *api.Sickness) []api.Condition {
	if sick == nil {
		return nil
	}
	return alerts.Raise(api.Condition{Name: api.AlertSick, Cause: sick.Cause, Since: sick.Since, Detail: "the peer is sick: " + sick.Detail})
}

// ownSickness returns the leader's last verdict on this peer.
func (c *Health) ownSickness() *api.Sickness {
	view, _ := c.deps.Peers.View(c.cfg.Self)
	return view.Sick
}

package join

import (
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
)

// RestrictionsOf returns the restrictions of a peer. users says that it requires credentials, which may be the
// cluster's and not in c.
func RestrictionsOf(c config.Config, users bool) api.Restrictions {
	r := c.Restrictions()
	r.Credentials = r.Credentials || users
	r.GatewayAuth = r.GatewayAuth || r.Credentials && c.GatewayDefault == config.GatewayRestricted
	return r
}

// Closure returns what closes the members, as far as they have reported. sharedUsers says that the cluster stores
// users, which the others may not have reported yet.
func (a Access) Closure(sharedUsers bool) managed.Closure {
	required, _ := a.Users()
	members := []api.Restrictions{RestrictionsOf(a.Config, required)}
	a.WithView(func(views []api.PeerView) {
		for i := range views {
			if report := &views[i].Report; report.Peer != a.Self && !report.Wall.IsZero() {
				r := report.Restrictions
				r.Credentials = r.Credentials || sharedUsers
				members = append(members, r)
			}
		}
	})
	return managed.ClosureOf(members...)
}

// ClosureToSave adds to Closure the settings that have yet to close the cluster after a restore.
func (a Access) ClosureToSave(sharedUsers bool) managed.Closure {
	closure, open := a.Closure(sharedUsers), a.Open()
	for _, key := range a.Restored() {
		if slices.Contains(open, key) {
			closure[key] = managed.AllPeers
		}
	}
	return closure
}

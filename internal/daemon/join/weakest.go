package join

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
)

// RestrictionsOf returns the restrictions of a peer. users says that it requires credentials, which may be the
// cluster's and not in c.
func RestrictionsOf(c config.Config, users bool) api.Restrictions {
	r := c.Restrictions()
	r.Credentials = r.Credentials || users
	r.GatewayAuth = r.GatewayAuth || r.Credentials && c.GatewayDefault == config.GatewayRestricted
	return r
}

// Weakest returns the restrictions that every member has, as far as they have reported. sharedUsers says that the
// cluster stores users, which the others may not have reported yet.
func (a Access) Weakest(sharedUsers bool) api.Restrictions {
	required, _ := a.Users()
	all := RestrictionsOf(a.Config, required)
	a.WithView(func(views []api.PeerView) {
		for i := range views {
			if report := &views[i].Report; report.Peer != a.Self && !report.Wall.IsZero() {
				r := report.Restrictions
				all = api.Restrictions{Private: all.Private && r.Private, GatewayAuth: all.GatewayAuth && r.GatewayAuth,
					Credentials: all.Credentials && (r.Credentials || sharedUsers), Denylists: all.Denylists && r.Denylists}
			}
		}
	})
	return all
}

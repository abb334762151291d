package join

import (
	"cmp"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
)

// Access compares this peer's restrictions with those that the other members report.
type Access struct {
	Self     peer.ID
	Config   config.Config
	WithView func(use func([]api.PeerView))
}

// Strictest returns the restrictions that at least one member has. A new peer inherits these.
func (a Access) Strictest() api.Restrictions {
	all := a.Config.Restrictions()
	a.eachOther(func(_ string, r api.Restrictions) {
		all = api.Restrictions{Private: all.Private || r.Private, GatewayAuth: all.GatewayAuth || r.GatewayAuth,
			Credentials: all.Credentials || r.Credentials, Denylists: all.Denylists || r.Denylists}
	})
	return all
}

func (a Access) eachOther(visit func(name string, r api.Restrictions)) {
	a.WithView(func(views []api.PeerView) {
		for i := range views {
			if r := &views[i].Report; r.Peer != a.Self {
				visit(r.Name, r.Restrictions)
			}
		}
	})
}

// Conditions returns an alert for each way in which this peer serves anyone while another does not.
func (a Access) Conditions() (found []api.Condition) {
	c := &a.Config
	public := c.IPFSPublic && c.IPFSNode == "" && !c.AllowMixed
	openGateway := len(c.IPFSGatewayListen) > 0 && c.GatewayDefault == config.GatewayPublic
	if !public && !openGateway {
		return nil
	}
	a.eachOther(func(name string, r api.Restrictions) {
		name = cmp.Or(name, "another peer")
		if public && r.Private {
			public = false
			found = append(found, alerts.Raise(api.Condition{Name: api.AlertExposed, Subject: "ipfs.public",
				Detail: "this peer serves the cluster's content to the public IPFS network, although " + name + " is private",
				Remedy: "Set ipfs.public to false here and restart, or set ipfs.allow_mixed if that is intended."})...)
		}
		if openGateway && r.GatewayAuth {
			openGateway = false
			found = append(found, alerts.Raise(api.Condition{Name: api.AlertExposed, Subject: "ipfs.gateway_auth",
				Detail: "this peer's gateway serves the cluster's content to anyone, although that of " + name + " requires credentials",
				Remedy: "Set ipfs.gateway_auth to true here and restart, or to false if that is intended."})...)
		}
	})
	return found
}

// Notes tells the operator of a new peer what it has inherited, and which of the cluster's
// restrictions it lacks. before and after are its settings on either side of the join.
func Notes(cluster api.Restrictions, before, after config.Config) (notes []string) {
	add := func(applies bool, text string) {
		if applies {
			notes = append(notes, text)
		}
	}
	own, embedded := after.Restrictions(), after.IPFSNode == ""
	add(embedded && before.IPFSPublic && own.Private,
		"this peer is private, because not all members are known to be public; ipfs.public overrides that")
	add(embedded && cluster.Private && !own.Private,
		"ipfs.public is set to true, so this peer serves the content of a private cluster to the public IPFS network")
	add(!embedded && cluster.Private, "the cluster is private, but this peer cannot restrict its external node; keep that node off the public network")
	add(!before.GatewayAuth && own.GatewayAuth, "this peer's gateway requires credentials, like the cluster's; ipfs.gateway_auth overrides that")
	add(cluster.Credentials && !own.Credentials, "the cluster's APIs require credentials, and this peer's do not; set http.users, or http.cluster_users if the cluster stores them")
	add(cluster.Denylists && !own.Denylists, "the cluster has denylists, and this peer has none; set ipfs.gateway_denylists")
	return notes
}

package join

import (
	"cmp"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
)

// Access compares this peer's restrictions with those that the other members report.
type Access struct {
	Self     peer.ID
	Config   config.Config
	WithView func(use func([]api.PeerView))
	// Users reports whether this peer requires credentials, and if not, whether the operator has confirmed that.
	Users func() (required, confirmed bool)
	// Restored returns the settings that closed the clusters from which this one was restored.
	Restored func() []string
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

// Open returns the settings by which this peer serves anyone, unless the operator has confirmed that.
func (a Access) Open() []string {
	c := &a.Config
	required, confirmed := a.Users()
	return selected(c.IPFSPublic && c.IPFSNode == "" && !c.AllowMixed,
		len(c.IPFSGatewayListen) > 0 && c.GatewayDefault == config.GatewayPublic, !required && !confirmed)
}

func selected(privacy, gatewayAuth, users bool) (keys []string) {
	if privacy {
		keys = append(keys, managed.ClosedByPrivacy)
	}
	if gatewayAuth {
		keys = append(keys, managed.ClosedByGatewayAuth)
	}
	if users {
		keys = append(keys, managed.ClosedByUsers)
	}
	return keys
}

// Conditions returns an alert for each way in which this peer serves anyone while another peer does not, or the
// cluster that it was restored from did not.
func (a Access) Conditions() (found []api.Condition) {
	open := a.Open()
	if len(open) == 0 {
		return nil
	}
	closedOn := map[string]string{}
	a.eachOther(func(name string, r api.Restrictions) {
		for _, key := range selected(r.Private, r.GatewayAuth, false) { // passwords_differ compares the users
			closedOn[key] = cmp.Or(closedOn[key], name, "another peer")
		}
	})
	for _, key := range a.Restored() {
		closedOn[key] = cmp.Or(closedOn[key], "the cluster of a restored backup")
	}
	for _, key := range open {
		if closedOn[key] != "" {
			detail, remedy := managed.Exposure(key, closedOn[key])
			found = append(found, alerts.Raise(api.Condition{Name: api.AlertExposed, Subject: key, Detail: detail, Remedy: remedy})...)
		}
	}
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
	add(len(after.IPFSGatewayListen) > 0 && before.GatewayIsPublic() && !after.GatewayIsPublic(),
		"this peer's gateway requires credentials, like the cluster's; ipfs.gateway_auth overrides that")
	add(cluster.Credentials && !own.Credentials, "the cluster's APIs require credentials: this peer will require the users that the cluster stores; "+
		"if the members have only their own http.users, set that here too")
	add(cluster.Denylists && !own.Denylists, "the cluster has denylists, and this peer has none; set ipfs.gateway_denylists")
	return notes
}

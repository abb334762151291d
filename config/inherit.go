package config

import (
	"github.com/holdfast-ipfs/holdfast/api"
)

const publicKey = "ipfs.public"

// Restrictions returns the limits that the settings put on access to content.
func (c Config) Restrictions() api.Restrictions {
	return api.Restrictions{Private: !c.IPFSPublic, GatewayAuth: c.GatewayAuth, Credentials: c.hasCredentials(),
		Denylists: len(c.GatewayDenylists) > 0}
}

// Inherit makes the restrictions of the cluster that a peer joined the defaults of ipfs.public and
// ipfs.gateway_auth. source names the file that records them. The gateway of a private peer is restricted too.
func (e *Effective) Inherit(cluster api.Restrictions, source string) {
	if e.sources == nil {
		e.sources = map[string]string{}
	}
	if cluster.Private && e.sources[publicKey] == "" {
		e.IPFSPublic, e.sources[publicKey] = false, "file "+source
	}
	switch {
	case cluster.GatewayAuth:
		e.SetGatewayDefault(GatewayRestricted, source)
	case !e.IPFSPublic:
		e.SetGatewayDefault(GatewayRestricted, "")
	}
}

// RequireUsers closes the APIs of a peer without credentials until it has users, unless the settings say
// otherwise. It is for an IPFS node that required credentials, to which the APIs give access.
func (e *Effective) RequireUsers() {
	if !e.hasCredentials() && !e.Insecure && e.sources["http.cluster_users"] == "" {
		e.clusterUsers = true
	}
}

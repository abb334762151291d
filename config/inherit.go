package config

import (
	"errors"

	"github.com/holdfast-ipfs/holdfast/api"
)

const publicKey = "ipfs.public"

// Restrictions returns the limits that the settings put on access to content.
func (c Config) Restrictions() api.Restrictions {
	return api.Restrictions{Private: !c.IPFSPublic, GatewayAuth: c.GatewayAuth, Credentials: c.hasCredentials(),
		Denylists: len(c.GatewayDenylists) > 0}
}

// Inherit makes the restrictions of the cluster that a peer joined the defaults of ipfs.public and
// ipfs.gateway_auth. source names the file that records them. It fails if the gateway then needs
// credentials and there are none.
func (e *Effective) Inherit(cluster api.Restrictions, source string) error {
	if e.sources == nil {
		e.sources = map[string]string{}
	}
	if cluster.Private && e.sources[publicKey] == "" {
		e.IPFSPublic, e.sources[publicKey] = false, "file "+source
	}
	if !cluster.GatewayAuth || e.sources[gatewayAuthKey] != "" {
		return nil
	}
	if e.hasCredentials() {
		e.GatewayAuth, e.GatewayDefault, e.sources[gatewayAuthKey] = true, GatewayAsSet, "file "+source
	} else if len(e.IPFSGatewayListen) > 0 {
		return errors.New("ipfs.gateway_listen: the cluster's gateways require credentials, and this peer has none; " +
			"set http.users, or set ipfs.gateway_auth to false to serve all content to anyone")
	}
	return nil
}

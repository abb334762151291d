package config

// GatewayDefault is the access policy of the gateway when ipfs.gateway_auth is not set.
type GatewayDefault int

const (
	// GatewayAsSet means that Config.GatewayAuth was chosen explicitly.
	GatewayAsSet GatewayDefault = iota
	// GatewayPublic serves all clients.
	GatewayPublic
	// GatewayRestricted applies the checks of the APIs: credentials if there are any, and the Host and
	// Origin headers. It is the default for data directories older than ipfs.gateway_auth.
	GatewayRestricted
)

const gatewayAuthKey = "ipfs.gateway_auth"

// SetGatewayDefault applies the gateway access policy recorded in the data directory, unless
// ipfs.gateway_auth is set. source names the file that records it.
func (e *Effective) SetGatewayDefault(value GatewayDefault, source string) {
	if e.sources[gatewayAuthKey] != "" {
		return
	}
	e.GatewayDefault = value
	if value == GatewayRestricted && e.hasCredentials() {
		e.GatewayAuth = true
		if e.sources != nil {
			e.sources[gatewayAuthKey] = "file " + source
		}
	}
}

// gatewayWarnings recommends setting ipfs.gateway_auth explicitly where the default may surprise.
func (c Config) gatewayWarnings() []string {
	const earlier = "ipfs.gateway_auth is not set and this data directory is from a version without that setting, so the gateway still "
	switch {
	case len(c.IPFSGatewayListen) == 0:
	case c.GatewayDefault == GatewayRestricted && c.hasCredentials():
		return []string{earlier + "requires credentials; set it to true to keep that, or to false for a public gateway"}
	case c.GatewayDefault == GatewayRestricted:
		return []string{earlier + "rejects cross-origin requests and host names not in http.allowed_hosts; " +
			"set it to false for a public gateway"}
	case c.GatewayDefault == GatewayPublic && c.hasCredentials():
		return []string{"ipfs.gateway_auth is not set, so the gateway serves all content without the credentials that " +
			"the APIs require; set it to true to require them, or to false to confirm that the gateway is public"}
	}
	return nil
}

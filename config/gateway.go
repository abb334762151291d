package config

// GatewayDefault says who may use the gateway of a peer that does not set ipfs.gateway_auth.
type GatewayDefault int

const (
	// GatewayAsSet means that Config.GatewayAuth was chosen explicitly.
	GatewayAsSet GatewayDefault = iota
	// GatewayPublic serves all clients.
	GatewayPublic
	// GatewayRestricted applies the checks of the APIs: credentials if there are any, and
	// the Host and Origin headers. Data directories from before ipfs.gateway_auth have it.
	GatewayRestricted
)

const gatewayAuthKey = "ipfs.gateway_auth"

// SetGatewayDefault applies the default of a data directory unless ipfs.gateway_auth is
// set. source names the file that the default comes from.
func (e *Effective) SetGatewayDefault(value GatewayDefault, source string) {
	if e.sources[gatewayAuthKey] != "" {
		return
	}
	e.GatewayDefault = value
	if value == GatewayRestricted && e.credentials() {
		e.GatewayAuth = true
		if e.sources != nil {
			e.sources[gatewayAuthKey] = "file " + source
		}
	}
}

// gatewayWarnings asks for an explicit ipfs.gateway_auth where the default may surprise.
func (c Config) gatewayWarnings() []string {
	const earlier = "ipfs.gateway_auth is not set and this data directory is from a version without that setting, so the gateway still "
	switch {
	case len(c.IPFSGatewayListen) == 0:
	case c.GatewayDefault == GatewayRestricted && c.credentials():
		return []string{earlier + "asks for credentials; set it to true to keep that, or to false for a public gateway"}
	case c.GatewayDefault == GatewayRestricted:
		return []string{earlier + "refuses other sites' pages and host names that http.allowed_hosts does not list; set it to false for a public gateway"}
	case c.GatewayDefault == GatewayPublic && c.credentials():
		return []string{"ipfs.gateway_auth is not set, so the gateway serves all content without the credentials that the APIs ask for; set it to true to ask for them, or to false to confirm that the gateway is public"}
	}
	return nil
}

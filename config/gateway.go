package config

import "fmt"

// GatewayDefault is the access policy of the gateway when ipfs.gateway_auth is not set.
type GatewayDefault int

const (
	// GatewayAsSet means that Config.GatewayAuth was chosen explicitly.
	GatewayAsSet GatewayDefault = iota
	// GatewayPublic serves all clients.
	GatewayPublic
	// GatewayRestricted is as closed as the APIs: it requires their credentials, and without any serves only this
	// machine. It is the default of private peers, and of data directories older than ipfs.gateway_auth.
	GatewayRestricted
)

const gatewayAuthKey = "ipfs.gateway_auth"

// SetGatewayDefault applies a gateway access policy unless ipfs.gateway_auth is set. source names the file
// that records it, if there is one.
func (e *Effective) SetGatewayDefault(value GatewayDefault, source string) {
	if e.sources[gatewayAuthKey] != "" {
		return
	}
	e.GatewayDefault = value
	if e.GatewayAuth = e.gatewayNeedsCredentials(); e.GatewayAuth && source != "" && e.sources != nil {
		e.sources[gatewayAuthKey] = "file " + source
	}
}

// GatewayIsPublic reports whether the gateway serves everyone.
func (c Config) GatewayIsPublic() bool {
	return !c.GatewayAuth && c.GatewayDefault != GatewayRestricted
}

// gatewayNeedsCredentials is GatewayAuth for settings that may have got the cluster's users since they were loaded.
func (c Config) gatewayNeedsCredentials() bool {
	return c.GatewayAuth || c.GatewayDefault == GatewayRestricted && c.hasCredentials()
}

// gatewayWarnings says whom the gateway serves where that may surprise.
func (c Config) gatewayWarnings() (out []string) {
	for _, text := range c.IPFSGatewayListen {
		switch {
		case onLoopback(text) || c.gatewayNeedsCredentials():
		case c.GatewayIsPublic() || c.Insecure:
			out = append(out, fmt.Sprintf("ipfs.gateway_listen: anyone who can reach %s can read the cluster's content; "+
				"set ipfs.gateway_auth to require credentials", text))
		default:
			out = append(out, fmt.Sprintf("ipfs.gateway_listen: %s refuses anonymous requests from other machines; "+
				"add a user, or set ipfs.gateway_auth to false for a public gateway", text))
		}
	}
	if len(c.IPFSGatewayListen) > 0 && c.GatewayDefault == GatewayPublic && c.hasCredentials() {
		out = append(out, "ipfs.gateway_auth is not set, so the gateway serves all content without the credentials that "+
			"the APIs require; set it to true to require them, or to false to confirm that the gateway is public")
	}
	return out
}

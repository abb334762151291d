package api

// Restrictions are the limits that a peer's settings put on access to the cluster's content. Every
// peer can read all content, so a limit holds only if all peers have it.
type Restrictions struct {
	Private     bool `json:"private,omitempty" codec:",omitempty"`      // ipfs.public is false
	GatewayAuth bool `json:"gateway_auth,omitempty" codec:",omitempty"` // the gateway requires credentials
	Credentials bool `json:"credentials,omitempty" codec:",omitempty"`  // the APIs require credentials
	Denylists   bool `json:"denylists,omitempty" codec:",omitempty"`    // ipfs.gateway_denylists is set
}

package config

import "github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"

func (c Config) validateSources() (p problems) {
	p.check("ipfs.source_gateways", sourcegateway.List(c.sourceGateways).Validate())
	p.addIf(len(c.sourceGateways) > 0 && c.IPFSNode != "",
		"ipfs.source_gateways: an external node (ipfs.node) cannot fetch from gateways; set it only on peers with an embedded node")
	return p
}

// listed returns the value of a setting for Lines. The source gateways get a type that hides their credentials.
func (s setting) listed(c *Config) any {
	if s.field(c) == &c.sourceGateways {
		return sourcegateway.List(c.sourceGateways)
	}
	return s.value(c)
}

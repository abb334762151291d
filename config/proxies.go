package config

import "net/netip"

// ProxyRanges returns the address ranges of http.trusted_proxies. An error names every invalid entry.
func (c Config) ProxyRanges() ([]netip.Prefix, error) {
	return parseRanges("http.trusted_proxies", c.TrustedProxies)
}

func (c Config) validateProxies() (p problems) {
	ranges, err := c.ProxyRanges()
	p.addIf(err != nil, "%w", err)
	for _, r := range ranges {
		p.addIf(r.Bits() == 0, "http.trusted_proxies: %s would let every client choose its address; list only the proxies", r)
	}
	return p
}

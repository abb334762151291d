package netconf

import (
	"fmt"
	"net/netip"
	"strings"
)

// Settings are described in docs/reference/settings.md.
type Settings struct {
	KuboDefaults   bool     // a public peer defaults to KuboSwarm, KuboRouter and HTTP retrieval
	AppendAnnounce []string // multiaddrs, or only their hosts
	FilterPrivate  bool
	PortMapping    bool
	HTTPNetworks   []string // IP addresses and ranges; see HTTPRanges
}

// HTTPRanges returns the valid entries of HTTPNetworks.
func (s Settings) HTTPRanges() (ranges []netip.Prefix) {
	for _, text := range s.HTTPNetworks {
		if prefix, err := ParseRange(strings.TrimSpace(text)); err == nil {
			ranges = append(ranges, prefix)
		}
	}
	return ranges
}

// ParseRange parses a range in CIDR notation, or a single address.
func ParseRange(text string) (netip.Prefix, error) {
	prefix, err := netip.ParsePrefix(text)
	if addr, notSingle := netip.ParseAddr(text); notSingle == nil && addr.Zone() == "" {
		prefix, err = addr.Prefix(addr.BitLen())
	}
	switch {
	case err != nil:
		return prefix, fmt.Errorf("%q is not an IP address or a range such as 10.1.0.0/16", text)
	case prefix.Addr().Is4In6():
		return prefix, fmt.Errorf("%s is an IPv4 address in IPv6 form; write it as IPv4", text)
	case prefix != prefix.Masked(): // 10.1.2.3/8 would open far more than the one host that it appears to name
		return prefix, fmt.Errorf("%s has bits set beyond its prefix length; use %s for the range, or %s for the one address",
			text, prefix.Masked(), prefix.Addr())
	}
	return prefix, nil
}

package config

import (
	"fmt"
	"net/netip"
)

func (c Config) validateFollow() []error {
	var p problems
	if at, err := netip.ParseAddrPort(c.FollowDNSServer); c.FollowDNSServer != "" && (err != nil || at.Port() == 0) {
		p.check("follow.dns_server", fmt.Errorf("%q is not an IP address and port, such as 10.0.0.2:53 or [fd00::2]:53", c.FollowDNSServer))
	}
	return p
}

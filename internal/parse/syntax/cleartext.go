package syntax

import (
	"net/netip"
	"net/url"
	"strings"
)

// IsLocalHost reports whether a host without a port can only name this machine.
func IsLocalHost(host string) bool {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.IsLoopback() || ip.IsUnspecified()
	}
	return strings.HasSuffix("."+strings.TrimSuffix(strings.ToLower(host), "."), ".localhost")
}

// InTheClear reports whether a request to a URL may cross the network unencrypted.
func InTheClear(at *url.URL) bool {
	// Unlike browsers, programs may ask DNS for a subdomain of localhost.
	host := strings.ToLower(at.Hostname())
	return at.Scheme == "http" && (!IsLocalHost(host) || strings.Contains(host, ".localhost"))
}

package webhook

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"syscall"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Filter decides which IP addresses webhooks may connect to: public unicast addresses, and those that the
// operator allows. The zero value allows only the public ones.
type Filter struct {
	Allow []netip.Prefix
}

// specialRanges are the ranges that are not public, from IANA's special-purpose address registries. IPv6
// needs only those inside globalUnicast.
var specialRanges = []netip.Prefix{
	netip.MustParsePrefix("0.0.0.0/8"),        // this host
	netip.MustParsePrefix("10.0.0.0/8"),       // private
	netip.MustParsePrefix("100.64.0.0/10"),    // carrier-grade NAT
	netip.MustParsePrefix("127.0.0.0/8"),      // loopback
	netip.MustParsePrefix("168.63.129.16/32"), // Azure's host services, which only its own machines reach
	netip.MustParsePrefix("169.254.0.0/16"),   // link-local, including cloud metadata services
	netip.MustParsePrefix("172.16.0.0/12"),    // private
	netip.MustParsePrefix("192.0.0.0/24"),     // protocol assignments
	netip.MustParsePrefix("192.0.2.0/24"),     // documentation
	netip.MustParsePrefix("192.88.99.0/24"),   // 6to4 relays
	netip.MustParsePrefix("192.168.0.0/16"),   // private
	netip.MustParsePrefix("198.18.0.0/15"),    // benchmarking
	netip.MustParsePrefix("198.51.100.0/24"),  // documentation
	netip.MustParsePrefix("203.0.113.0/24"),   // documentation
	netip.MustParsePrefix("224.0.0.0/3"),      // multicast, reserved and broadcast
	netip.MustParsePrefix("2001::/23"),        // protocol assignments, including Teredo
	netip.MustParsePrefix("2001:db8::/32"),    // documentation
	netip.MustParsePrefix("2002::/16"),        // 6to4
	netip.MustParsePrefix("3fff::/20"),        // documentation
}

var (
	globalUnicast = netip.MustParsePrefix("2000::/3")
	nat64         = netip.MustParsePrefix("64:ff9b::/96") // the last four bytes are an IPv4 address
)

// Permits reports whether a webhook may connect to addr.
func (f Filter) Permits(addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("") // no prefix contains an address with a zone
	if nat64.Contains(addr) {        // an IPv6-only host reaches every IPv4 server this way
		bytes := addr.As16()
		addr = netip.AddrFrom4([4]byte(bytes[12:]))
	}
	contains := func(p netip.Prefix) bool { return p.Contains(addr) }
	if slices.ContainsFunc(f.Allow, contains) {
		return true
	}
	return (addr.Is4() || globalUnicast.Contains(addr)) && !slices.ContainsFunc(specialRanges, contains)
}

var errNotPermitted = errors.New("the address is not public, and webhooks.allow does not include it")

// control is a net.Dialer.Control function. It sees the resolved address of every connection, so a name
// cannot resolve to one address when it is checked and to another when it is used.
func (f Filter) control(_, address string, _ syscall.RawConn) error {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return fmt.Errorf("%w: %w", errNotPermitted, err)
	}
	if !f.Permits(at.Addr()) {
		return errNotPermitted
	}
	return nil
}

// CheckURL returns an error with code invalid if the URL's host is an address that is not permitted, or
// localhost while no loopback address is. It resolves no names, because the result would tell the caller
// which names exist in the operator's network.
func (f Filter) CheckURL(text string) error {
	at, err := url.Parse(text)
	if err != nil {
		return api.Errorf(api.CodeInvalid, "the webhook URL is not valid")
	}
	var addrs []netip.Addr
	host := strings.TrimSuffix(strings.ToLower(at.Hostname()), ".")
	if addr, err := netip.ParseAddr(host); err == nil {
		addrs = []netip.Addr{addr}
	} else if host == "localhost" || strings.HasSuffix(host, ".localhost") {
		addrs = []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()}
	}
	if len(addrs) == 0 || slices.ContainsFunc(addrs, f.Permits) {
		return nil
	}
	return api.Errorf(api.CodeInvalid, "the host of the webhook URL is not a public address; use a public one, "+
		"or let the cluster's operator add it to the setting webhooks.allow (CLUSTER_WEBHOOKS_ALLOW) of every peer")
}

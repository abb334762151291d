package peerfetch

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"

	manet "github.com/multiformats/go-multiaddr/net"
)

// dial connects to a gateway or a proxy. A redirect can name CID.ipfs.HOST, whose address the gateway's owner
// chooses. That must be public, or an address of HOST, which the operator has listed.
func (g *Gateways) dial(ctx context.Context, network, address string) (net.Conn, error) {
	dialer := g.dialer
	if host := g.redirectedFrom(address); host != "" {
		dialer.ControlContext = func(ctx context.Context, _, resolved string, _ syscall.RawConn) error {
			to, err := netip.ParseAddrPort(resolved)
			if err != nil || isPublic(to.Addr()) {
				return err
			}
			own, err := g.dialer.Resolver.LookupNetIP(ctx, "ip", host)
			if err == nil && !slices.ContainsFunc(own, func(ip netip.Addr) bool { return ip.Unmap() == to.Addr().Unmap() }) {
				return errPrivateRedirect
			}
			return err
		}
	}
	return dialer.DialContext(ctx, network, address)
}

// redirectedFrom returns HOST for CID.ipfs.HOST:PORT if HOST is listed, and otherwise "".
func (g *Gateways) redirectedFrom(address string) (host string) {
	name, _, _ := net.SplitHostPort(strings.ToLower(address)) // net/http always gives a port
	for _, one := range g.all {
		listed := strings.ToLower(one.base.Hostname())
		if name == listed {
			return ""
		}
		if label, ok := strings.CutSuffix(name, ".ipfs."+listed); ok && !strings.Contains(label, ".") {
			host = listed
		}
	}
	return host
}

func isPublic(ip netip.Addr) bool {
	address, err := manet.FromIP(ip.Unmap().AsSlice())
	return err == nil && manet.IsPublicAddr(address)
}

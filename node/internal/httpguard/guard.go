package httpguard

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/ipfs/boxo/bitswap/network"
	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// ErrPrivate is the reason why an address of a provider was not tried.
var ErrPrivate = errors.New("an HTTP address is private and not in ipfs.http_private_networks")

const (
	maxHTTPAddresses = 10               // limits the names that one record can have resolved
	resolveTimeout   = 2 * time.Second  // for the name of a configured node
	localNAT64       = "64:ff9b:1::/48" // may be translated to private IPv4 addresses (RFC 8215)
)

// Resolver resolves the names of HTTP providers. It must be the one that their connections use.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// Guard decides which addresses may get HTTP requests.
type Guard struct {
	Allowed  []netip.Prefix // private networks that the operator has allowed
	Resolver Resolver
	// Configured returns the addresses that the operator or a member has given a node, which may be private.
	Configured func(peer.ID) []multiaddr.Multiaddr
}

func (g Guard) allows(ip netip.Addr) bool {
	ip = ip.Unmap().WithZone("")
	if slices.ContainsFunc(g.Allowed, func(p netip.Prefix) bool { return p.Contains(ip) }) {
		return true
	}
	at, err := manet.FromIP(ip.AsSlice())
	return err == nil && manet.IsPublicAddr(at) && !netip.MustParsePrefix(localNAT64).Contains(ip)
}

// Filter returns the HTTP addresses of a provider that may be used, and whether another one was private.
//
// A name may resolve differently when it is dialled. But boxo uses names only with TLS, and sends no request
// to a server without a certificate for the name. It follows no redirects.
func (g Guard) Filter(ctx context.Context, provider peer.AddrInfo) (allowed []multiaddr.Multiaddr, private bool) {
	urls := network.ExtractURLsFromPeer(provider)
	for _, u := range urls[:min(len(urls), maxHTTPAddresses)] {
		ips, err := g.resolve(ctx, u.URL.Hostname())
		switch {
		case err != nil || len(ips) == 0:
		case slices.ContainsFunc(ips, func(ip netip.Addr) bool { return !g.allows(ip) }):
			private = true
		default:
			allowed = append(allowed, u.Multiaddress)
		}
	}
	return allowed, private
}

func (g Guard) resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip}, nil
	}
	return g.Resolver.LookupNetIP(ctx, "ip", host)
}

// Gater returns a connection gater that refuses what base refuses, and dials that would send HTTP to a private address.
func (g Guard) Gater(base connmgr.ConnectionGater) connmgr.ConnectionGater { return gater{base, g} }

type gater struct {
	connmgr.ConnectionGater
	guard Guard
}

// InterceptAddrDial gets addresses whose names libp2p has resolved.
func (g gater) InterceptAddrDial(id peer.ID, at multiaddr.Multiaddr) bool {
	return (!beginsWithHTTP(at) || g.guard.allowsDial(id, at)) && g.ConnectionGater.InterceptAddrDial(id, at)
}

// Refuses reports whether a node has addresses, and the gater refuses all of them. It resolves none of their names.
func (g Guard) Refuses(node peer.AddrInfo) bool {
	return len(node.Addrs) > 0 && !slices.ContainsFunc(node.Addrs, func(at multiaddr.Multiaddr) bool {
		_, notIP := manet.ToIP(at)
		return notIP != nil || !beginsWithHTTP(at) || g.allowsDial(node.ID, at)
	})
}

func (g Guard) allowsDial(id peer.ID, at multiaddr.Multiaddr) bool {
	if len(at) < 2 {
		return false
	}
	ip, err := netip.ParseAddr(at[0].Value())
	if err != nil {
		return false
	}
	return g.allows(ip) || slices.ContainsFunc(g.Configured(id), func(known multiaddr.Multiaddr) bool {
		if len(known) < 2 || !known[1].Equal(&at[1]) { // the port
			return false
		}
		ctx, cancel := context.WithTimeout(context.Background(), resolveTimeout)
		defer cancel()
		ips, _ := g.resolve(ctx, known[0].Value())
		return slices.ContainsFunc(ips, func(other netip.Addr) bool { return other.Unmap() == ip.Unmap() })
	})
}

// beginsWithHTTP reports whether a connection to an address begins with an HTTP request. For a relayed address
// that is decided when the relay is dialled.
func beginsWithHTTP(at multiaddr.Multiaddr) (http bool) {
	for _, part := range at {
		switch part.Code() {
		case multiaddr.P_WS, multiaddr.P_WSS, multiaddr.P_WEBTRANSPORT:
			http = true
		case multiaddr.P_CIRCUIT:
			return false
		}
	}
	return http
}

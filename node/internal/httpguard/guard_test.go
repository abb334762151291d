package httpguard

import (
	"context"
	"net/netip"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/conngater"
	"github.com/multiformats/go-multiaddr"
)

type hosts map[string][]netip.Addr

func (h hosts) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	return h[host], nil
}

// testGuard makes no connections: the tests only ask for its decisions.
func testGuard() Guard {
	public, private := netip.MustParseAddr("192.0.0.70"), netip.MustParseAddr("10.0.0.1")
	return Guard{Allowed: []netip.Prefix{netip.MustParsePrefix("10.7.0.0/16")},
		Resolver: hosts{"public.test": {public}, "mixed.test": {public, private}, "mapped.test": {netip.MustParseAddr("::ffff:10.0.0.1")}},
		Configured: func(id peer.ID) []multiaddr.Multiaddr {
			return map[peer.ID][]multiaddr.Multiaddr{
				"member": {multiaddr.StringCast("/dns4/mixed.test/tcp/4001/ws"), multiaddr.StringCast("/ip4/127.0.0.1/tcp/4002")}}[id]
		}}
}

func TestFilter(t *testing.T) {
	for address, want := range map[string]struct{ allowed, private bool }{
		"/ip4/192.0.0.70/tcp/443/https":            {allowed: true},
		"/dns4/public.test/tcp/443/tls/http":       {allowed: true},
		"/ip4/10.7.1.1/tcp/80/http":                {allowed: true},
		"/ip4/127.0.0.1/tcp/5001/http":             {private: true},
		"/ip4/0.0.0.0/tcp/443/https":               {private: true},
		"/ip4/10.8.0.1/tcp/80/http":                {private: true},
		"/ip4/169.254.0.1/tcp/443/https":           {private: true},
		"/ip4/100.64.0.1/tcp/443/https":            {private: true},
		"/ip6/::1/tcp/80/http":                     {private: true},
		"/ip6/64:ff9b:1::a00:1/tcp/443/https":      {private: true},
		"/ip6/fd00::1/tcp/443/https":               {private: true},
		"/ip6/::ffff:10.0.0.1/tcp/443/https":       {private: true},
		"/dns/mixed.test/tcp/443/https":            {private: true},
		"/dns/mapped.test/tcp/443/https":           {private: true},
		"/dns/127.0.0.1/tcp/443/https":             {private: true},
		"/dns/unknown.test/tcp/443/https":          {},
		"/dns/public.test/tcp/80/http":             {}, // without TLS, the name could resolve differently for the dial
		"/ip4/192.0.0.70/ip4/10.0.0.1/tcp/80/http": {},
	} {
		allowed, private := testGuard().Filter(t.Context(), peer.AddrInfo{Addrs: []multiaddr.Multiaddr{multiaddr.StringCast(address)}})
		if (len(allowed) > 0) != want.allowed || private != want.private {
			t.Errorf("%s: allowed %v, private %t", address, allowed, private)
		}
	}
}

func TestGater(t *testing.T) {
	base, err := conngater.NewBasicConnectionGater(nil)
	if err != nil {
		t.Fatal(err)
	}
	gater := testGuard().Gater(base)
	for address, want := range map[string]bool{
		"/ip4/10.0.0.1/tcp/4001":                      true,
		"/ip4/192.0.0.70/tcp/80/ws":                   true,
		"/ip4/10.7.0.1/tcp/80/ws":                     true,
		"/ip4/10.0.0.1/tcp/80/ws":                     false,
		"/ip4/10.0.0.1/tcp/443/tls/sni/a.test/ws":     false,
		"/ip6/::1/tcp/443/wss":                        false,
		"/dns/mixed.test/tcp/80/ws":                   false,
		"/ip4/10.0.0.1/udp/4001/quic-v1/webtransport": false,
	} {
		at := multiaddr.StringCast(address)
		if got := gater.InterceptAddrDial("outsider", at); got != want {
			t.Errorf("%s: allowed %t", address, got)
		}
	}
	for address, want := range map[string]bool{
		"/ip4/10.0.0.1/tcp/4001/ws":  true,
		"/ip4/127.0.0.1/tcp/4002/ws": true,
		"/ip4/10.0.0.2/tcp/4001/ws":  false,
		"/ip4/127.0.0.1/tcp/5001/ws": false,
	} {
		at := multiaddr.StringCast(address)
		if got := gater.InterceptAddrDial("member", at); got != want || gater.InterceptAddrDial("outsider", at) {
			t.Errorf("%s under the ID of a member: allowed %t", address, got)
		}
	}
}

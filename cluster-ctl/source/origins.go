package source

import (
	"cmp"
	"net"
	"slices"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/api"
)

// local reports whether the server is on this machine.
func (s server) local() bool {
	host := s.base.Hostname()
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// maxOrigins limits the provider addresses (origins) per imported pin, since each pin stores its own.
const maxOrigins = 8

// reachable picks the addresses to store as the origins of imported pins. For each node it keeps
// the best address per network: loopback (if the server is on this machine), private and public. It
// also keeps a public WebSocket address, which is often the only open port.
func reachable(addresses []string, loopback bool) []multiaddr.Multiaddr {
	var parsed []multiaddr.Multiaddr
	for _, text := range addresses {
		if origin, err := api.ParseOrigins([]string{text}); err == nil && len(origin) == 1 && (loopback || !manet.IsIPLoopback(origin[0])) {
			parsed = append(parsed, origin[0])
		}
	}
	slices.SortStableFunc(parsed, func(a, b multiaddr.Multiaddr) int { return cmp.Compare(transportOf(a), transportOf(b)) })
	type slot struct {
		node                        string
		loopback, public, webSocket bool
	}
	taken := map[slot]bool{}
	var out []multiaddr.Multiaddr
	for _, addr := range parsed {
		s := slot{node: addr[len(addr)-1].Value(), loopback: manet.IsIPLoopback(addr), public: manet.IsPublicAddr(addr)}
		s.webSocket = s.public && transportOf(addr) == webSocket
		if !taken[s] && len(out) < maxOrigins {
			taken[s], out = true, append(out, addr)
		}
	}
	return out
}

// transport ranks how an address is dialled, the most reliable first.
type transport int

const (
	tcpOrQUIC transport = iota
	webSocket
	browser
	relay
)

func transportOf(addr multiaddr.Multiaddr) transport {
	worst := tcpOrQUIC
	for _, protocol := range addr.Protocols() {
		switch protocol.Code {
		case multiaddr.P_WS, multiaddr.P_WSS:
			worst = max(worst, webSocket)
		case multiaddr.P_WEBTRANSPORT, multiaddr.P_WEBRTC_DIRECT, multiaddr.P_WEBRTC:
			worst = max(worst, browser)
		case multiaddr.P_CIRCUIT:
			worst = relay
		}
	}
	return worst
}

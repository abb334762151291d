package listenaddr

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/multiformats/go-multiaddr"
)

// ErrTLS is the cause for a secure WebSocket address.
var ErrTLS = errors.New("the IPFS node has no TLS certificate; listen on /ws behind a proxy that terminates TLS, " +
	"and put the proxy's /tls/ws address in ipfs.announce")

// IPFS checks an address of the IPFS swarm.
func IPFS(text string) error {
	names := protocols(text)
	switch {
	case slices.Contains(names, "p2p-circuit"):
		return nil
	case slices.Contains(names, "tls"), slices.Contains(names, "wss"):
		return fmt.Errorf("cannot listen on %s: %w", text, ErrTLS)
	}
	return check(text, "tcp", "tcp/ws", "udp/quic-v1", "udp/quic-v1/webtransport", "udp/webrtc-direct")
}

// Cluster checks an address of the cluster swarm.
func Cluster(text string) error { return check(text, "tcp") }

func check(text string, transports ...string) error {
	names := protocols(text)
	if len(names) > 1 && (names[0] == "ip4" || names[0] == "ip6") && slices.Contains(transports, strings.Join(names[1:], "/")) {
		return nil
	}
	return fmt.Errorf("cannot listen on %s: use /ip4 or /ip6 with %s", text, strings.Join(transports, " or "))
}

// protocols returns the protocol names of an address, or none if it is invalid.
func protocols(text string) (names []string) {
	addr, _ := multiaddr.NewMultiaddr(text)
	for _, part := range addr {
		if part.Code() != multiaddr.P_IP6ZONE {
			names = append(names, part.Protocol().Name)
		}
	}
	return names
}

package netconf

import (
	"errors"
	"slices"
	"strings"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// CheckAppended validates an entry of ipfs.append_announce.
func CheckAppended(text string) error {
	addr, err := multiaddr.NewMultiaddr(text)
	switch {
	case err != nil || !isName(addr) && !manet.IsThinWaist(addr[:1]):
		return errors.New("not a multiaddr such as /ip4/203.0.113.1 or /dns4/peer1.example/tcp/4001")
	case manet.IsIPUnspecified(addr):
		return errors.New("nobody can dial this address; use the one at which others reach this machine")
	case len(addr) > 1 && (addr[1].Code() == multiaddr.P_TCP || addr[1].Code() == multiaddr.P_UDP) && addr[1].Value() == "0":
		return errors.New("nobody can dial port 0; use the port at which others reach this node, or give only the host")
	case addr[len(addr)-1].Code() == multiaddr.P_P2P:
		return errors.New("the node adds its own peer ID; remove /p2p/ID from the end")
	case addr[len(addr)-1].Code() == multiaddr.P_UDP:
		return errors.New("nobody can dial a UDP port without a transport; add /quic-v1, or give only the host")
	}
	return nil
}

func isName(addr multiaddr.Multiaddr) bool {
	return len(addr) > 0 && slices.Contains([]int{multiaddr.P_DNS, multiaddr.P_DNS4, multiaddr.P_DNS6, multiaddr.P_DNSADDR}, addr[0].Code())
}

// LocalName reports whether addr begins with a name that the internet cannot resolve, such as that of a
// container (peer0) or of a pod in its service (holdfast-0.holdfast-peers).
func LocalName(addr multiaddr.Multiaddr) bool {
	if !isName(addr) {
		return false
	}
	labels := strings.Split(strings.TrimSuffix(strings.ToLower(addr[0].Value()), "."), ".")
	top := labels[len(labels)-1]
	return len(labels) == 1 || slices.Contains([]string{"local", "localhost", "internal", "arpa"}, top) ||
		strings.Contains(top, "-") && !strings.HasPrefix(top, "xn--")
}

func onInternet(addr multiaddr.Multiaddr) bool {
	return !LocalName(addr) && (isName(addr) || manet.IsPublicAddr(addr))
}

// ForClients returns those of a node's addresses that are worth giving to a client outside the cluster. It
// omits local names if the node has an address on the internet, and with onlyInternet all but those.
func ForClients(addrs []multiaddr.Multiaddr, onlyInternet bool) []multiaddr.Multiaddr {
	switch {
	case onlyInternet:
		return multiaddr.FilterAddrs(addrs, onInternet)
	case slices.ContainsFunc(addrs, LocalName) && slices.ContainsFunc(addrs, onInternet):
		return slices.DeleteFunc(slices.Clone(addrs), LocalName)
	}
	return addrs
}

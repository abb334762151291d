package pinsvc

import (
	"cmp"
	"slices"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/api"
)

// selectOrigins drops invalid and duplicate origins and keeps the most widely reachable up to the
// limit. Origins are only hints, and clients send every address of their node.
func selectOrigins(origins []string) []multiaddr.Multiaddr {
	var out []multiaddr.Multiaddr
	for _, text := range origins {
		parsed, err := api.ParseOrigins([]string{text})
		if err != nil || slices.ContainsFunc(out, parsed[0].Equal) {
			continue
		}
		out = append(out, parsed[0])
	}
	slices.SortStableFunc(out, func(a, b multiaddr.Multiaddr) int { return cmp.Compare(reachabilityRank(a), reachabilityRank(b)) })
	return out[:min(len(out), api.MaxOrigins)]
}

// reachabilityRank is lower for addresses that more hosts can reach.
func reachabilityRank(addr multiaddr.Multiaddr) int {
	switch {
	case manet.IsIPLoopback(addr), manet.IsIP6LinkLocal(addr), manet.IsIPUnspecified(addr):
		return 2
	case manet.IsPrivateAddr(addr):
		return 1
	}
	return 0 // public IP address or DNS name
}

package pintracker

import (
	"slices"

	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Limits on the origins of one fetch.
const (
	maxNamespaceOrigins = 100
	maxFetchOrigins     = 1000
)

// originsOf returns the origins of claims, which are sorted oldest first. Namespaces take turns, and so
// do the claims of each, newest first, so that dead origins neither displace nor delay those of others.
func originsOf(claims []api.Claim) []multiaddr.Multiaddr {
	var namespaces []string
	lists := map[string][][]multiaddr.Multiaddr{}
	for _, claim := range slices.Backward(claims) {
		if lists[claim.Namespace] == nil {
			namespaces = append(namespaces, claim.Namespace)
		}
		lists[claim.Namespace] = append(lists[claim.Namespace], claim.Options.Origins)
	}
	shares := make([][]multiaddr.Multiaddr, len(namespaces))
	for i, namespace := range namespaces {
		shares[i] = interleave(lists[namespace], maxNamespaceOrigins)
	}
	return interleave(shares, maxFetchOrigins)
}

// interleave returns up to limit distinct addresses: the first of each list, then the second, and so on.
func interleave(lists [][]multiaddr.Multiaddr, limit int) (out []multiaddr.Multiaddr) {
	seen := map[string]bool{}
	for turn, more := 0, true; more; turn++ {
		more = false
		for _, list := range lists {
			if turn >= len(list) || len(out) == limit {
				continue
			}
			more = true
			if key := string(list[turn].Bytes()); !seen[key] {
				seen[key], out = true, append(out, list[turn])
			}
		}
	}
	return out
}

package allocator

import (
	"math"

	"github.com/ipfs/go-cid"
)

// score implements weighted rendezvous hashing. u in (0,1) is a hash of content and peer. The
// largest weight/-ln(u) wins with probability weight over the sum of weights, and adding or
// removing a peer does not change the other scores.
//
// Logarithms can differ in the last bit between CPUs. That is harmless, because only the leader decides.
func score(weight, u float64) float64 { return weight / -math.Log(u) }

// surelyBelow reports, without a logarithm, that score(weight, u) < other, using -ln(u) > 1-u. That
// settles nearly all comparisons.
func surelyBelow(weight, u, other float64) bool { return weight < other*(1-u) }

// draw hashes a content key and a peer hash to a uniform number in (0,1), the u of score.
func draw(content, id uint64) float64 { return (float64(mix(content^id)>>11) + 0.5) / (1 << 53) }

// contentKey returns the 64-bit hash of a CID that is used in rendezvous hashing.
func contentKey(c cid.Cid) uint64 { return mix(fnv64(c.KeyString())) }

// fnv64 is FNV-1a for strings; hash/fnv has only a Writer interface.
func fnv64(s string) uint64 {
	hash := uint64(14695981039346656037)
	for i := range len(s) {
		hash = (hash ^ uint64(s[i])) * 1099511628211
	}
	return hash
}

// mix is the SplitMix64 finalizer. FNV alone leaves the high bits of similar inputs alike.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

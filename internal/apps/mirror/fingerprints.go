package mirror

import (
	"hash/maphash"
	"slices"

	"github.com/ipfs/go-cid"
)

// fingerprints is a set of CIDs that takes 8 bytes for each. In a set of a million, one lookup in 10^13 finds
// a CID that was not added. The seed is random, so a publisher cannot choose which, and the next set differs.
type fingerprints struct {
	seed   maphash.Seed
	hashes []uint64
	sorted bool
}

func newFingerprints() *fingerprints { return &fingerprints{seed: maphash.MakeSeed()} }

func (f *fingerprints) of(c cid.Cid) uint64 { return maphash.String(f.seed, c.KeyString()) }

func (f *fingerprints) add(hash uint64) { f.hashes, f.sorted = append(f.hashes, hash), false }

func (f *fingerprints) has(c cid.Cid) bool {
	if !f.sorted {
		slices.Sort(f.hashes)
		f.sorted = true
	}
	_, found := slices.BinarySearch(f.hashes, f.of(c))
	return found
}

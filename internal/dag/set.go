package dag

import (
	"crypto/sha256"

	"github.com/ipfs/go-cid"
)

// Set is a compact set of CIDs. It stores a 32-byte digest per CID, or 45 to 92 bytes with map overhead.
type Set struct {
	kinds map[kind]map[digest]struct{}
	count int
}

// kind distinguishes CIDs that have the same digest.
type kind struct {
	codec, hash uint64
	other       bool // the digest is not 32 bytes long, so the SHA-256 of the multihash is stored
}

type digest [sha256.Size]byte

// Visit adds c, ignoring its CID version, and reports whether it is new.
func (s *Set) Visit(c cid.Cid) bool {
	k, d := entry(c)
	of, ok := s.kinds[k]
	if !ok {
		if s.kinds == nil {
			s.kinds = map[kind]map[digest]struct{}{}
		}
		of = map[digest]struct{}{}
		s.kinds[k] = of
	}
	before := len(of)
	of[d] = struct{}{}
	if len(of) == before {
		return false
	}
	s.count++
	return true
}

// Has reports whether c is in the set.
func (s *Set) Has(c cid.Cid) bool {
	k, d := entry(c)
	_, ok := s.kinds[k][d]
	return ok
}

// Len returns the number of CIDs.
func (s *Set) Len() int { return s.count }

func entry(c cid.Cid) (kind, digest) {
	hash, p, codec := c.Hash(), c.Prefix(), c.Type()
	if p.MhLength != sha256.Size || len(hash) < sha256.Size {
		return kind{codec: codec, other: true}, sha256.Sum256(hash)
	}
	return kind{codec: codec, hash: p.MhType}, digest(hash[len(hash)-sha256.Size:])
}

// Recent remembers between Limit and twice Limit of the most recently added CIDs.
type Recent struct {
	Limit        int
	newer, older Set
}

// Visit adds c and reports whether it is new.
func (r *Recent) Visit(c cid.Cid) bool {
	if r.Has(c) {
		return false
	}
	if r.newer.Len() >= r.Limit {
		r.older, r.newer = r.newer, Set{}
	}
	return r.newer.Visit(c)
}

// Has reports whether c is remembered.
func (r *Recent) Has(c cid.Cid) bool { return r.newer.Has(c) || r.older.Has(c) }

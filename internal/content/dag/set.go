package dag

import (
	"crypto/sha256"

	"github.com/ipfs/go-cid"
)

// SetEntryMemory is the most bytes that a CID takes in a Set or a LevelSet.
const SetEntryMemory = 44

// Set is a compact set of CIDs.
type Set struct{ digests map[digest]struct{} }

// digest is half the SHA-256 of a codec and a multihash. A part of the multihash would not do: anybody
// can write a link that has it in common with another's block.
type digest [sha256.Size / 2]byte

func digestOf(c cid.Cid) digest {
	var buffer [80]byte
	text := buffer[:0]
	if c.Version() == 0 {
		text = append(text, 1, cid.DagProtobuf)
	}
	sum := sha256.Sum256(append(text, c.KeyString()...))
	return digest(sum[:])
}

// Visit adds c, ignoring its CID version, and reports whether it is new.
func (s *Set) Visit(c cid.Cid) bool {
	if s.digests == nil {
		s.digests = map[digest]struct{}{}
	}
	before := len(s.digests)
	s.digests[digestOf(c)] = struct{}{}
	return len(s.digests) > before
}

// Has reports whether c is in the set.
func (s *Set) Has(c cid.Cid) bool {
	if s.digests == nil {
		return false
	}
	_, ok := s.digests[digestOf(c)]
	return ok
}

// Len returns the number of CIDs.
func (s *Set) Len() int { return len(s.digests) }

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

// Len returns the number of remembered CIDs.
func (r *Recent) Len() int { return r.newer.Len() + r.older.Len() }

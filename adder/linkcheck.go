package adder

import (
	"crypto/sha256"

	"github.com/ipfs/boxo/verifcid"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/dag"
)

// blockKey identifies a CID by half the SHA-256 of its codec and multihash, so that a CAR with
// millions of blocks can be checked in little memory.
type blockKey [16]byte

// linkChecker verifies that every block linked from a stream of blocks is also in the stream,
// before or after the link.
type linkChecker struct {
	seen    map[blockKey]struct{}
	missing map[blockKey]cid.Cid // linked but not seen yet
	memory  *reservation
}

func newLinkChecker(memory *reservation) *linkChecker {
	return &linkChecker{seen: make(map[blockKey]struct{}), missing: make(map[blockKey]cid.Cid), memory: memory}
}

// addBlock records a verified block and its links, and returns the cumulative size that the block declares.
func (s *linkChecker) addBlock(c cid.Cid, data []byte) (uint64, error) {
	key := keyOf(c)
	links, size, err := decodeBlock(s.memory, c, data)
	if err != nil {
		return 0, err
	}
	if _, seen := s.seen[key]; seen {
		return size, nil
	}
	if err := s.memory.acquire(bytesPerSeen); err != nil {
		return 0, err
	}
	if _, linked := s.missing[key]; linked {
		delete(s.missing, key)
		s.memory.release(bytesPerMissing)
	}
	s.seen[key] = struct{}{}
	return size, s.addLinks(links)
}

func (s *linkChecker) addLinks(links []cid.Cid) error {
	for _, l := range links {
		if err := s.addLink(l); err != nil {
			return err
		}
	}
	return nil
}

// decodeBlock calls dag.Decode within the memory budget. A block with many small fields is much larger
// once decoded.
func decodeBlock(memory *reservation, c cid.Cid, data []byte) ([]cid.Cid, uint64, error) {
	if c.Type() == cid.Raw {
		return dag.Decode(c, data)
	}
	if err := memory.acquire(len(data) * decodeFactor); err != nil {
		return nil, 0, err
	}
	defer memory.release(len(data) * decodeFactor)
	return dag.Decode(c, data)
}

// maxIdentity is the maximum payload of an identity CID, as in Kubo. It bounds the copying that
// nested identity CIDs cause.
const maxIdentity = verifcid.DefaultMaxIdentityDigestSize

// addLink records a link. An identity CID contains its block, so its links are followed at once.
func (s *linkChecker) addLink(c cid.Cid) error {
	if c.Prefix().MhType == multihash.IDENTITY {
		// The recursion ends because each nested CID is shorter than its parent.
		decoded, err := multihash.Decode(c.Hash())
		if err != nil {
			return api.Errorf(api.CodeInvalid, "CAR has an invalid link %s: %w", c, err)
		}
		if len(decoded.Digest) > maxIdentity {
			return api.Errorf(api.CodeInvalid, "CAR links to an identity CID with %d bytes of inline data; the limit is %d",
				len(decoded.Digest), maxIdentity)
		}
		links, _, err := decodeBlock(s.memory, c, decoded.Digest)
		if err != nil {
			return err
		}
		return s.addLinks(links)
	}
	key := keyOf(c)
	if _, ok := s.seen[key]; ok {
		return nil
	}
	if _, ok := s.missing[key]; ok {
		return nil
	}
	s.missing[key] = c
	return s.memory.acquire(bytesPerMissing)
}

func (s *linkChecker) anyMissing() (cid.Cid, bool) {
	for _, c := range s.missing {
		return c, true
	}
	return cid.Undef, false
}

func (s *linkChecker) incompleteError(c cid.Cid) error {
	return api.Errorf(api.CodeInvalid, "CAR is incomplete: linked block %s is neither in the CAR nor in the cluster "+
		"(at least %d missing from the CAR); nothing was pinned", c, len(s.missing))
}

func keyOf(c cid.Cid) blockKey {
	sum := sha256.Sum256(cid.NewCidV1(c.Type(), c.Hash()).Bytes())
	return blockKey(sum[:16])
}

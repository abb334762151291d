package adder

import (
	"cmp"
	"slices"

	"github.com/ipfs/boxo/verifcid"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// linkChecker records the links among a stream of blocks in any order, to find the blocks below a root
// that are not in the stream.
type linkChecker struct {
	graph   *graph
	missing map[uint32]cid.Cid // linked but not seen yet
	walks   uint32
	memory  *reservation
}

func newLinkChecker(memory *reservation) *linkChecker {
	return &linkChecker{graph: newGraph(memory, bytesPerSeen), missing: make(map[uint32]cid.Cid), memory: memory}
}

// node returns the position of c in the graph. A new one is missing.
func (s *linkChecker) node(c cid.Cid) (uint32, error) {
	at, known, err := s.graph.number(c)
	if known || err != nil {
		return at, err
	}
	s.missing[at] = c
	return at, s.memory.acquire(bytesPerMissing)
}

// addBlock records a verified block and its links, and returns the cumulative size that the block declares.
func (s *linkChecker) addBlock(c cid.Cid, data []byte) (uint64, error) {
	links, size, err := decodeBlock(s.memory, c, data)
	if err != nil {
		return 0, err
	}
	at, err := s.node(c)
	if _, missing := s.missing[at]; err != nil || !missing {
		return size, err
	}
	delete(s.missing, at)
	s.memory.release(bytesPerMissing)
	children := make([]uint32, len(links))
	for i, link := range links {
		if children[i], err = s.addLink(link); err != nil {
			return 0, err
		}
	}
	node := graphNode{links: children}
	if s.walks > 0 { // a running walk may have marked the block
		node.blockState = s.graph.node(at).blockState
	}
	return size, s.graph.define(at, node)
}

// decodeBlock calls dag.Decode within the memory budget. A block with many small fields is much larger
// once decoded.
func decodeBlock(memory *reservation, c cid.Cid, data []byte) ([]cid.Cid, uint64, error) {
	if c.Type() == cid.Raw {
		return dag.Decode(c, data)
	}
	need := int(dag.DecodeMemory(c, data))
	if err := memory.acquire(need); err != nil {
		return nil, 0, err
	}
	defer memory.release(need)
	return dag.Decode(c, data)
}

// maxIdentity is the maximum payload of an identity CID, as in Kubo. It bounds the copying that
// nested identity CIDs cause.
const maxIdentity = verifcid.DefaultMaxIdentityDigestSize

// addLink returns the position of a linked block. An identity CID contains its block, which is added at once.
func (s *linkChecker) addLink(c cid.Cid) (uint32, error) {
	if c.Prefix().MhType == multihash.IDENTITY {
		// The recursion ends because each nested CID is shorter than its parent.
		decoded, err := multihash.Decode(c.Hash())
		if err != nil {
			return 0, api.Errorf(api.CodeInvalid, "CAR has an invalid link %s: %w", c, err)
		}
		if len(decoded.Digest) > maxIdentity {
			return 0, api.Errorf(api.CodeInvalid, "CAR links to an identity CID with %d bytes of inline data; the limit is %d",
				len(decoded.Digest), maxIdentity)
		}
		if _, err := s.addBlock(c, decoded.Digest); err != nil {
			return 0, err
		}
	}
	return s.node(c)
}

// complete calls find for each missing block down to depth levels below root; -1 means unlimited. find
// passes the block to addBlock if it can. complete returns the first block that stays missing, or cid.Undef.
//
// It takes the last link first. If a DAG arrives in parts and in order, it thus stops before it has
// read the earlier parts.
func (s *linkChecker) complete(root cid.Cid, depth int, find func(cid.Cid) error) (missing cid.Cid, err error) {
	walkErr := s.eachMissing(root, depth, func(at uint32, c cid.Cid) bool {
		if err = find(c); err != nil || s.missing[at].Defined() {
			missing = c
		}
		return !missing.Defined()
	})
	return missing, cmp.Or(err, walkErr, s.graph.err())
}

// omitted returns the missing blocks that the stream links to below root, in the order of complete.
func (s *linkChecker) omitted(root cid.Cid) (cids []cid.Cid, err error) {
	err = s.eachMissing(root, -1, func(_ uint32, c cid.Cid) bool {
		cids = append(cids, c)
		return true
	})
	return cids, err
}

// eachMissing walks level by level until visit returns false. It follows the links of blocks that visit adds.
func (s *linkChecker) eachMissing(root cid.Cid, depth int, visit func(at uint32, c cid.Cid) bool) error {
	pending := frontier{memory: s.memory}
	defer pending.release()
	s.walks++
	top, _ := s.graph.find(keyOf(root))
	for level := []uint32{top}; len(level) > 0 && len(s.missing) > 0; depth-- {
		var below []uint32
		for _, at := range level {
			if c, missing := s.missing[at]; missing && !visit(at, c) {
				return nil
			}
			if depth == 0 {
				continue
			}
			for _, child := range slices.Backward(s.graph.node(at).links) {
				if node, first := s.graph.reach(child, s.walks); first && (len(node.links) > 0 || s.missing[child].Defined()) {
					below = append(below, child)
				}
			}
			if err := pending.fit(len(level) + len(below)); err != nil {
				return err
			}
		}
		level = below
	}
	return nil
}

// allBelow reports whether root leads to every block. Links form no cycle, so it does if all others have a parent.
func (s *linkChecker) allBelow(root cid.Cid) (bool, error) {
	if err := s.memory.acquire(int(s.graph.count)); err != nil {
		return false, err
	}
	defer s.memory.release(int(s.graph.count))
	linked := make([]bool, s.graph.count)
	top, _ := s.graph.find(keyOf(root))
	linked[top] = true
	for at := range s.graph.count {
		for _, child := range s.graph.node(at).links {
			linked[child] = true
		}
	}
	return !slices.Contains(linked, false), nil
}

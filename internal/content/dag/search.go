package dag

import (
	"bytes"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

// searchStackLimit is the stackLimit of a Search, of which several run at once: 800,000 links that are not leaves.
const searchStackLimit = 32 << 20

// Search is a Walk that looks for a link to a block, in any CID version and with any codec. Below the root, Next
// returns neither that block nor known leaves.
type Search struct {
	*Walk
	Found bool
}

// NewSearch is like NewWalk. leavesOf says for each link of a block whether it leads to a leaf; it may return nil.
func NewSearch(root cid.Cid, depth int, wanted cid.Cid, leavesOf func(blocks.Block) []bool) (*Search, error) {
	walk, err := NewWalk(root, depth)
	if err != nil {
		return nil, err
	}
	s, hash := &Search{Walk: walk}, wanted.Hash()
	walk.stackLimit = searchStackLimit
	walk.choose = func(parent blocks.Block, links []cid.Cid) []cid.Cid {
		inner, leaves := links[:0], leavesOf(parent)
		for i, link := range links {
			if bytes.Equal(link.Hash(), hash) {
				s.Found = true
				return nil
			}
			if link.Type() != cid.Raw && (i >= len(leaves) || !leaves[i]) {
				inner = append(inner, link)
			}
		}
		return inner
	}
	return s, nil
}

// NextBatch returns up to size blocks to visit, and none once the search has ended.
func (s *Search) NextBatch(size int) (batch []cid.Cid) {
	for !s.Found && len(batch) < size {
		c, more := s.Next()
		if !more {
			break
		}
		if s.NeedsContent(c) {
			batch = append(batch, c)
		}
	}
	return batch
}

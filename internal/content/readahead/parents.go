package readahead

import (
	"slices"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// maxParents and maxLinks limit the blocks whose links one read remembers. A file reader loads up to
// 15 siblings of each level before it reads their children.
const (
	maxParents = 64
	maxLinks   = 1 << 14
)

// parent is a block whose children are being read.
type parent struct {
	id        cid.Cid
	links     []cid.Cid
	above     cid.Cid // the parent of this block, if it is known
	declared  int     // mean size of a child with its descendants, as the links state it
	streak    int     // children that the reader has asked for in a row
	wanted    int     // index after the last child that the reader asked for
	requested int     // index after the last child that was requested ahead
	largest   int     // size of the largest child so far, the estimate for the others
	failed    bool    // a request failed, so later ones probably would

	taken, takenBytes int // of the children that were yielded
}

// parents holds the most recently used first.
type parents []*parent

// parentOf returns a dag-pb block with several links as a parent, or nil. Other codecs are costly to decode and
// rarely make up large content.
func parentOf(b blocks.Block, above cid.Cid) *parent {
	if b.Cid().Type() != cid.DagProtobuf || dag.IsLeaf(b) {
		return nil
	}
	links, size, _ := dag.Decode(b.Cid(), b.RawData()) // the reader reports a malformed block
	if len(links) < 2 || len(links) > maxLinks {
		return nil
	}
	return &parent{id: b.Cid(), above: above, links: links, declared: 1 + int(min(size/uint64(len(links)), windowBytes))}
}

func (p *parents) add(added *parent) {
	if added == nil || p.find(added.id) != nil {
		return
	}
	*p = slices.Insert(*p, 0, added)
	total := 0
	for i, known := range *p {
		if total += len(known.links); i == maxParents || total > maxLinks {
			*p = slices.Delete(*p, i, len(*p))
			return
		}
	}
}

func (p parents) find(id cid.Cid) *parent {
	if at := slices.IndexFunc(p, func(known *parent) bool { return known.id == id }); at >= 0 {
		return p[at]
	}
	return nil
}

// finished counts the parents whose children the reader has all asked for. A short range may finish its file's root.
func (p parents) finished() (count int) {
	for _, known := range p {
		if known.streak == len(known.links) {
			count++
		}
	}
	return count
}

// advance moves the position in the parent of the wanted blocks past them. It returns that parent, or nil.
func (p parents) advance(wanted []cid.Cid) *parent {
	if len(wanted) == 0 {
		return nil
	}
	at := slices.IndexFunc(p, func(known *parent) bool { return slices.Contains(known.links, wanted[0]) })
	if at < 0 {
		return nil
	}
	of := p[at]
	copy(p[1:], p[:at])
	p[0] = of
	for _, id := range wanted {
		if index := slices.Index(of.links, id); index == of.wanted {
			of.wanted, of.streak = index+1, of.streak+1
		} else if index > of.wanted {
			of.wanted, of.streak = index+1, 1
		}
	}
	return of
}

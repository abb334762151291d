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
	wanted    int  // index after the last child that the reader asked for
	requested int  // index after the last child that was requested ahead
	largest   int  // size of the largest child so far, the estimate for the others
	failed    bool // a request failed, so later ones probably would
}

// parents holds the most recently used first.
type parents []*parent

// linksOf returns the links of a dag-pb block. Other codecs are costly to decode and rarely make up
// large content.
func linksOf(b blocks.Block) []cid.Cid {
	if b.Cid().Type() != cid.DagProtobuf || dag.IsLeaf(b) {
		return nil
	}
	links, _ := dag.Links(b) // the reader reports a malformed block
	return links
}

func (p *parents) add(id cid.Cid, links []cid.Cid) {
	if len(links) < 2 || len(links) > maxLinks || slices.ContainsFunc(*p, func(known *parent) bool { return known.id == id }) {
		return
	}
	*p = slices.Insert(*p, 0, &parent{id: id, links: links})
	total := 0
	for i, known := range *p {
		if total += len(known.links); i == maxParents || total > maxLinks {
			*p = slices.Delete(*p, i, len(*p))
			return
		}
	}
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
		of.wanted = max(of.wanted, slices.Index(of.links, id)+1)
	}
	return of
}

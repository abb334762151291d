package content

import (
	"context"
	"iter"
	"strconv"
	"strings"

	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

const (
	// maxLeafOverhead is the most that a dag-pb leaf adds to its data, in bytes. A link to a block takes more.
	maxLeafOverhead = 24
	// blockLinkMemory is the bytes that an api.BlockLink takes besides its name and CID.
	blockLinkMemory = 64
)

// Links yields the links of the blocks at positions below root; see api.BlockLinks. It leaves out denied blocks.
// Since no block is named by its CID, a caller learns only about a DAG that it may download.
func (r *Reader) Links(ctx context.Context, root api.Cid, positions []string) iter.Seq2[api.BlockLinks, error] {
	return func(yield func(api.BlockLinks, error) bool) {
		req, err := r.open(ctx, api.Path("/ipfs/"+root.String()))
		if err != nil {
			yield(api.BlockLinks{}, err)
			return
		}
		defer req.release()
		cursor := linkCursor{request: req, levels: []linkLevel{{links: req.blockLinks()}}}
		defer cursor.memory.Release(ctx)
		for _, position := range positions {
			links, err := cursor.seek(ctx, position)
			if api.CodeOf(err) == api.CodeGone {
				continue
			}
			if !yield(api.BlockLinks{Position: position, Links: links}, err) || err != nil {
				return
			}
		}
	}
}

// linkCursor keeps the blocks above the last position, so that neighbours share their reads.
type linkCursor struct {
	request *request
	levels  []linkLevel // from the root
	memory  share.Peak
}

type linkLevel struct {
	number int    // of the link that leads here
	path   string // below the root, for the denylists
	links  []api.BlockLink
	bytes  int // memory of this level and those above
}

func (c *linkCursor) seek(ctx context.Context, position string) ([]api.BlockLink, error) {
	numbers, err := parsePosition(position)
	if err != nil {
		return nil, err
	}
	for depth, number := range numbers {
		if depth+1 < len(c.levels) && c.levels[depth+1].number == number {
			continue
		}
		if number >= len(c.levels[depth].links) {
			return nil, api.Errorf(api.CodeInvalid, "%s has no block at position %.100q; links are numbered from 0", c.request.Cid, position)
		}
		level, err := c.descend(ctx, c.levels[depth], number)
		if err != nil {
			return nil, err
		}
		clear(c.levels[depth+1:])
		c.levels = append(c.levels[:depth+1], level)
	}
	return c.levels[len(numbers)].links, nil
}

func (c *linkCursor) descend(ctx context.Context, parent linkLevel, number int) (linkLevel, error) {
	link, level := parent.links[number], linkLevel{number: number, path: parent.path}
	if link.Name != "" {
		level.path += "/" + link.Name
	}
	if err := c.request.checkPaths(level.path); err != nil {
		return level, err
	}
	child, err := c.request.load(ctx, link.Cid.Cid, link.Name)
	if err != nil {
		return level, err
	}
	level.links, level.bytes = child.blockLinks(), parent.bytes+len(level.path)
	for _, l := range level.links {
		level.bytes += blockLinkMemory + len(l.Name) + l.Cid.ByteLen()
	}
	return level, c.memory.Raise(ctx, int64(level.bytes))
}

func parsePosition(position string) (numbers []int, _ error) {
	if position == "/" {
		return nil, nil
	}
	steps, rooted := strings.CutPrefix(position, "/")
	for step := range strings.SplitSeq(steps, "/") {
		number, err := strconv.ParseUint(step, 10, 31)
		if err != nil || !rooted {
			return nil, api.Errorf(api.CodeInvalid, "invalid position %.100q; use / for the root, or link numbers such as /3/0", position)
		}
		numbers = append(numbers, int(number))
	}
	return numbers, nil
}

// blockLinks returns the links of a UnixFS block, and none for any other.
func (o object) blockLinks() (links []api.BlockLink) {
	if o.info == nil {
		return nil
	}
	prefix := 0
	if o.info.Type() == unixfs.THAMTShard {
		prefix = len(strconv.FormatUint(o.info.Fanout()-1, 16))
	}
	for i, l := range o.node.Links() {
		leaf := l.Cid.Type() == cid.Raw || i < o.info.NumChildren() && l.Size <= o.info.BlockSize(i)+maxLeafOverhead
		links = append(links, api.BlockLink{Cid: api.NewCid(l.Cid), Name: l.Name[min(prefix, len(l.Name)):], Size: l.Size, Leaf: leaf})
	}
	return links
}

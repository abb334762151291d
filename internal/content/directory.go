package content

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"slices"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/hamt"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/api"
)

// ErrNoEntry is wrapped by the error for a path that does not exist. A missing block has the same code.
var ErrNoEntry = errors.New("no entry")

func (o object) sharded() bool { return o.info != nil && o.info.Type() == unixfs.THAMTShard }

// child returns an entry of a directory by name.
func (s *store) child(ctx context.Context, dir object, name string) (object, error) {
	id, err := s.childCid(ctx, dir, name)
	if err != nil {
		return object{}, err
	}
	return s.load(ctx, id, name)
}

func (s *store) childCid(ctx context.Context, dir object, name string) (cid.Cid, error) {
	if dir.Type != api.EntryDirectory {
		return cid.Undef, dir.notA("directory")
	}
	link, err := s.findLink(ctx, dir, name)
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, merkledag.ErrLinkNotFound) {
		return cid.Undef, api.Errorf(api.CodeNotFound, "the directory %q has %w %q", dir.Name, ErrNoEntry, name)
	}
	if err != nil {
		return cid.Undef, malformed(dir.Cid.Cid, err)
	}
	return link.Cid, nil
}

func (s *store) findLink(ctx context.Context, dir object, name string) (*ipld.Link, error) {
	if !dir.sharded() {
		link, _, err := dir.node.ResolveLink([]string{name})
		return link, err
	}
	shard, err := hamt.NewHamtFromDag(merkledag.NewReadOnlyDagService(s), dir.node)
	if err != nil {
		return nil, err
	}
	return shard.Find(ctx, name)
}

// maxHeldBytes limits the blocks that a traversal keeps while it reads what is below them.
const maxHeldBytes = 64 << 20

// traversal walks directories in bounded memory, whatever their shape. It is for one goroutine.
type traversal struct {
	*store
	held int // bytes of the blocks that the enclosing loops keep
}

// children yields the objects that links point to, in order. It reads them in batches while memory
// allows. The caller may continue after an error.
func (t *traversal) children(ctx context.Context, links []*ipld.Link) iter.Seq2[object, error] {
	return func(yield func(object, error) bool) {
		for more := true; more && len(links) > 0; {
			size := min(len(links), batchSize)
			if t.held > maxHeldBytes/4 {
				size = 1
			}
			more, links = t.yieldBatch(ctx, links[:size], yield), links[size:]
		}
	}
}

func (t *traversal) yieldBatch(ctx context.Context, links []*ipld.Link, yield func(object, error) bool) bool {
	if t.held > maxHeldBytes {
		yield(object{}, api.Errorf(api.CodeTooLarge, "the directories are too large for their depth; request a subdirectory, or a CAR"))
		return false
	}
	ids := make([]cid.Cid, len(links))
	for i, link := range links {
		ids[i] = link.Cid
	}
	results := t.read(ctx, ids...)
	defer func(before int) { t.held = before }(t.held)
	for _, r := range results {
		if r.block != nil {
			t.held += len(r.block.RawData())
		}
	}
	for i, r := range results {
		if !yield(r.object(links[i].Name)) {
			return false
		}
	}
	return true
}

// links yields the entries of a directory in stored order, several at a time.
func (t *traversal) links(ctx context.Context, dir object) iter.Seq2[[]*ipld.Link, error] {
	return func(yield func([]*ipld.Link, error) bool) {
		if !dir.sharded() {
			yield(dir.node.Links(), nil)
		} else if err := t.walkShard(ctx, dir, 0, func(links []*ipld.Link) bool { return yield(links, nil) }); !errors.Is(err, errStopped) && err != nil {
			yield(nil, err)
		}
	}
}

var errStopped = errors.New("the caller has stopped")

// maxShardDepth is the number of bits in the hash of a name. Each level of shards uses at least one.
const maxShardDepth = 64

// walkShard visits the entries of a shard, and then those of the shards below it. The iterators of
// package hamt either keep every shard in memory or have no fixed order.
func (t *traversal) walkShard(ctx context.Context, shard object, depth int, visit func([]*ipld.Link) bool) error {
	if !shard.sharded() || depth > maxShardDepth {
		return malformed(shard.Cid.Cid, errors.New("it is not a shard of its directory"))
	}
	prefix := len(fmt.Sprintf("%X", shard.info.Fanout()-1)) // a link's name begins with its index in the shard
	var entries, below []*ipld.Link
	for _, link := range shard.node.Links() {
		if len(link.Name) > prefix {
			entries = append(entries, &ipld.Link{Name: link.Name[prefix:], Size: link.Size, Cid: link.Cid})
		} else {
			below = append(below, link)
		}
	}
	if !visit(entries) {
		return errStopped
	}
	for child, err := range t.children(ctx, below) {
		if err == nil {
			err = t.walkShard(ctx, child, depth+1, visit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// entries yields one page of a directory. Skipped entries are not read.
func (s *store) entries(ctx context.Context, dir object, page api.Page) iter.Seq2[api.Entry, error] {
	return func(yield func(api.Entry, error) bool) {
		t, skip, listed := &traversal{store: s}, page.Offset, 0
		readsAhead := true
		for links, err := range t.links(ctx, dir) {
			if err != nil {
				yield(api.Entry{}, err)
				return
			}
			if readsAhead && slices.ContainsFunc(links, describesFile) { // reading ahead would fetch those files
				s.remote, readsAhead = s.deps.remote(s.deps.Peers), false
			}
			skipped := min(skip, len(links))
			links, skip = links[skipped:], skip-skipped
			if page.Limit > 0 {
				links = links[:min(len(links), page.Limit-listed)]
			}
			listed += len(links)
			if !t.describe(ctx, links, yield) || page.Limit > 0 && listed == page.Limit {
				return
			}
		}
	}
}

// describesFile reports whether a link says all that a listing shows: a raw block is a file of the
// link's size. Some tools omit that size.
func describesFile(link *ipld.Link) bool { return link.Cid.Type() == cid.Raw && link.Size > 0 }

// describe yields the entry of each link, and reports whether to continue. An entry that cannot be
// read for a lasting reason is api.EntryUnknown, so that it does not hide the others.
func (t *traversal) describe(ctx context.Context, links []*ipld.Link, yield func(api.Entry, error) bool) bool {
	next, stop := iter.Pull2(t.children(ctx, slices.DeleteFunc(slices.Clone(links), describesFile)))
	defer stop()
	for _, link := range links {
		child := object{Entry: api.Entry{Name: link.Name, Cid: api.NewCid(link.Cid), Type: api.EntryFile, Size: link.Size}}
		var err error
		if describesFile(link) {
			err = t.check(ctx, link.Cid)
		} else {
			child, err, _ = next()
		}
		switch api.CodeOf(err) {
		case api.CodeNotFound, api.CodeGone, api.CodeForbidden:
			child.Entry, err = api.Entry{Name: link.Name, Cid: api.NewCid(link.Cid), Type: api.EntryUnknown}, nil
		}
		if !yield(child.Entry, err) || err != nil {
			return false
		}
	}
	return true
}

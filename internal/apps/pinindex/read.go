package pinindex

import (
	"context"
	"fmt"

	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A Reader returns a block, which it has verified against the CID. It must be safe for concurrent use.
type Reader func(context.Context, cid.Cid) ([]byte, error)

// An Index is one version of a published pinset. The zero value is empty and has no root.
type Index struct {
	Root cid.Cid
	tree ref
}

// Totals returns the totals that the root declares. They are proven only once Verify has succeeded.
func (x Index) Totals() Totals { return x.tree.Totals }

func malformed(c cid.Cid, err error) error {
	return api.Errorf(api.CodeInvalid, "block %s of the published pinset is invalid: %v", c, err)
}

// Open reads the root of an index. An undefined root gives the zero Index. Here and in the other
// functions, a malformed block is an error with code invalid.
func Open(ctx context.Context, read Reader, root cid.Cid) (Index, error) {
	if !root.Defined() {
		return Index{}, nil
	}
	if root.Prefix() != blockPrefix() {
		return Index{}, api.Errorf(api.CodeInvalid, "%s is not a published pinset", root)
	}
	data, err := read(ctx, root)
	if err != nil {
		return Index{}, fmt.Errorf("read the root %s of the published pinset: %w", root, err)
	}
	tree, err := decodeRoot(data)
	if err != nil {
		return Index{}, malformed(root, err)
	}
	return Index{Root: root, tree: tree}, nil
}

func load(ctx context.Context, read Reader, r ref, at path) (*node, error) {
	if err := ctx.Err(); err != nil || r.Entries == 0 {
		return &node{}, err
	}
	data, err := read(ctx, r.cid)
	if err != nil {
		return nil, fmt.Errorf("read block %s of the published pinset: %w", r.cid, err)
	}
	n, err := decodeNode(data, r, at)
	if err != nil {
		return nil, malformed(r.cid, err)
	}
	return n, nil
}

// verifyReads is how many blocks Verify reads at once, to hide the network's latency.
const verifyReads = 16

// Verify reads and checks every block of x that trusted, an index that was verified before, lacks. It
// reads at most the IndexBytes that x declares, plus the blocks at which it fails.
func (x Index) Verify(ctx context.Context, read Reader, trusted Index) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(verifyReads)
	var verify func(r, known ref, at path) error
	verify = func(r, known ref, at path) error {
		if r == known || r.Entries == 0 {
			return nil
		}
		n, err := load(ctx, read, r, at)
		if err != nil || r.isLeaf() {
			return err
		}
		old := &node{}
		if !known.isLeaf() {
			if old, err = load(ctx, read, known, at); err != nil {
				return err
			}
		}
		for digit, child := range n.children {
			next := func() error { return verify(child, old.children[digit], at.child(digit)) }
			if !group.TryGo(next) {
				if err := next(); err != nil {
					return err
				}
			}
		}
		return nil
	}
	group.Go(func() error { return verify(x.tree, trusted.tree, "") })
	return group.Wait()
}

// Each calls visit for every entry, until it returns an error.
func (x Index) Each(ctx context.Context, read Reader, visit func(Entry) error) error {
	return each(ctx, read, x.tree, "", func(it item) error { return visit(it.Entry) })
}

func each(ctx context.Context, read Reader, r ref, at path, visit func(item) error) error {
	if r.Entries == 0 {
		return nil
	}
	n, err := load(ctx, read, r, at)
	if err != nil {
		return err
	}
	for _, it := range n.items {
		if err := visit(it); err != nil {
			return err
		}
	}
	for digit, child := range n.children {
		if err := each(ctx, read, child, at.child(digit), visit); err != nil {
			return err
		}
	}
	return nil
}

package pinindex

import (
	"context"
	"slices"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A Writer stores a block. A Reader must be able to read it afterwards.
type Writer func(context.Context, blocks.Block) error

// Update returns the index that has the entries of put and lacks those of remove. If a CID is named more
// than once, its last entry in put counts. Only the blocks that change are written, and the result does
// not link to x.
func (x Index) Update(ctx context.Context, read Reader, write Writer, put []Entry, remove []cid.Cid) (Index, error) {
	changes := make([]item, 0, len(put)+len(remove))
	for _, e := range slices.Backward(put) {
		if err := e.Validate(); err != nil {
			return Index{}, api.Errorf(api.CodeInvalid, "cannot publish a pin: %v", err)
		}
		changes = append(changes, item{Entry: e, key: keyOf(e.Cid)})
	}
	for _, c := range remove {
		changes = append(changes, item{key: keyOf(c), remove: true})
	}
	slices.SortStableFunc(changes, compareKeys)
	changes = slices.CompactFunc(changes, func(a, b item) bool { return a.key == b.key })
	tree, err := updater{read, write}.update(ctx, x.tree, "", changes)
	if err != nil || tree == x.tree && x.Root.Defined() {
		return x, err
	}
	root, err := encode(wireRoot{Tree: tree.wire(), Format: formatName, Version: formatVersion})
	if err != nil {
		return Index{}, err
	}
	return Index{Root: root.Cid(), tree: tree}, write(ctx, root)
}

type updater struct {
	read  Reader
	write Writer
}

func (u updater) update(ctx context.Context, r ref, at path, changes []item) (ref, error) {
	if len(changes) == 0 {
		return r, nil
	}
	n, err := load(ctx, u.read, r, at)
	if err != nil {
		return ref{}, err
	}
	if r.isLeaf() {
		merged := merge(n.items, changes)
		if slices.Equal(merged, n.items) {
			return r, nil
		}
		return u.build(ctx, at, merged)
	}
	before := n.children
	for digit, part := range partition(changes, len(at)) {
		if n.children[digit], err = u.update(ctx, n.children[digit], at.child(digit), part); err != nil {
			return ref{}, err
		}
	}
	switch {
	case n.children == before:
		return r, nil
	case n.totals(0).Entries > leafEntries:
		return u.store(ctx, n)
	}
	var items []item // few enough for one leaf
	for digit, child := range n.children {
		if err := each(ctx, u.read, child, at.child(digit), func(it item) error { items = append(items, it); return nil }); err != nil {
			return ref{}, err
		}
	}
	return u.build(ctx, at, items)
}

// merge applies changes to items. Both are sorted.
func merge(items, changes []item) []item {
	out := make([]item, 0, len(items)+len(changes))
	for _, change := range changes {
		i, found := slices.BinarySearchFunc(items, change, compareKeys)
		out, items = append(out, items[:i]...), items[i:]
		if found {
			items = items[1:]
		}
		if !change.remove {
			out = append(out, change)
		}
	}
	return append(out, items...)
}

// build writes a new subtree of sorted items.
func (u updater) build(ctx context.Context, at path, items []item) (r ref, err error) {
	switch {
	case len(items) == 0:
		return ref{}, nil
	case len(items) <= leafEntries:
		return u.store(ctx, &node{items: items})
	}
	n := &node{}
	for digit, part := range partition(items, len(at)) {
		if n.children[digit], err = u.build(ctx, at.child(digit), part); err != nil {
			return ref{}, err
		}
	}
	return u.store(ctx, n)
}

func (u updater) store(ctx context.Context, n *node) (ref, error) {
	block, err := n.encode()
	if err != nil {
		return ref{}, err
	}
	r := ref{block.Cid(), n.totals(len(block.RawData()))}
	if r.Bytes > maxBytes || r.Entries > maxEntries {
		return ref{}, api.Errorf(api.CodeInvalid, "the pinset is too large to publish")
	}
	return r, u.write(ctx, block)
}

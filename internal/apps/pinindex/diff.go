package pinindex

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

// EntryOverhead is what each entry costs besides its size. It pays for the pin's records, and bounds the
// number of pins that a publisher can make a follower store.
const EntryOverhead = 512

// A Selection is the part of a verified index that one follower keeps. The follower goes through the
// entries in an order of its own and keeps each that fits into what is left of Room.
type Selection struct {
	Index Index
	Room  uint64 // bytes
}

// A Change is an entry that differs between two selections. Old or New is nil if that one lacks it.
type Change struct{ Old, New *Entry }

// Diff calls visit for each change from one selection to another, and returns the number and size of the
// entries in the second. identity determines the follower's order. Diff skips the subtrees that both
// indexes share, unless the two selections may divide them differently.
func Diff(ctx context.Context, read Reader, identity string, from, to Selection, visit func(Change) error) (entries, bytes uint64, err error) {
	d := differ{read: read, identity: identity, visit: visit, from: side{room: from.Room}, to: side{room: to.Room}}
	err = d.diff(ctx, subtree{ref: from.Index.tree}, subtree{ref: to.Index.tree}, "")
	return d.to.entries, d.to.bytes, err
}

// A subtree is a stored one or, without a CID, some items of a leaf.
type subtree struct {
	ref
	items []item
}

// A side is the progress of one selection.
type side struct{ room, entries, bytes uint64 }

func (s *side) fitsAll(t Totals) bool { return t.Bytes+t.Entries*EntryOverhead <= s.room }

func (s *side) fitsNone(t Totals) bool { return t.Entries == 0 || t.Smallest+EntryOverhead > s.room }

func (s *side) keep(t Totals) {
	s.room -= t.Bytes + t.Entries*EntryOverhead
	s.entries += t.Entries
	s.bytes += t.Bytes
}

type differ struct {
	read     Reader
	identity string
	visit    func(Change) error
	from, to side
}

func (d *differ) diff(ctx context.Context, from, to subtree, at path) error {
	if d.from.fitsNone(from.Totals) {
		from = subtree{}
	}
	if d.to.fitsNone(to.Totals) {
		to = subtree{}
	}
	if from.ref == to.ref && (from.cid.Defined() || from.Entries == 0) && d.from.fitsAll(from.Totals) && d.to.fitsAll(to.Totals) {
		d.from.keep(from.Totals)
		d.to.keep(to.Totals)
		return nil
	}
	old, err := d.open(ctx, from, at)
	if err != nil {
		return err
	}
	next, err := d.open(ctx, to, at)
	if err != nil {
		return err
	}
	if from.isLeaf() && to.isLeaf() {
		return d.compare(d.choose(&d.from, old.items, at), d.choose(&d.to, next.items, at))
	}
	olds, nexts := old.subtrees(at), next.subtrees(at)
	for _, digit := range d.order(at) {
		if err := d.diff(ctx, olds[digit], nexts[digit], at.child(digit)); err != nil {
			return err
		}
	}
	return nil
}

func (d *differ) open(ctx context.Context, s subtree, at path) (*node, error) {
	if !s.cid.Defined() {
		return &node{items: s.items}, nil
	}
	return load(ctx, d.read, s.ref, at)
}

// subtrees returns the children of an inner node, or the parts of a leaf that would be its children.
func (n *node) subtrees(at path) (out [fanout]subtree) {
	for digit, part := range partition(n.items, len(at)) {
		if out[digit].ref = n.children[digit]; len(part) > 0 {
			out[digit] = subtree{ref{Totals: totalsOf(part)}, part}
		}
	}
	return out
}

// order returns the digits below a position in the follower's order, by rendezvous hashing. The order of
// two keys thus depends neither on the other entries nor on the shape of the tree.
func (d *differ) order(at path) []int {
	var scores [fanout]uint64
	digits := make([]int, fanout)
	for digit := range fanout {
		sum := sha256.Sum256([]byte(d.identity + "/" + string(at.child(digit))))
		digits[digit], scores[digit] = digit, binary.BigEndian.Uint64(sum[:])
	}
	slices.SortStableFunc(digits, func(a, b int) int { return cmp.Compare(scores[a], scores[b]) })
	return digits
}

// choose returns the items that a side keeps, sorted by key like its argument.
func (d *differ) choose(s *side, items []item, at path) []item {
	switch t := totalsOf(items); {
	case s.fitsAll(t):
		s.keep(t)
		return items
	case s.fitsNone(t):
		return nil
	}
	parts := partition(items, len(at))
	for _, digit := range d.order(at) {
		parts[digit] = d.choose(s, parts[digit], at.child(digit))
	}
	return slices.Concat(parts[:]...)
}

func (d *differ) compare(old, next []item) error {
	for len(old)+len(next) > 0 {
		var change Change
		switch {
		case len(next) == 0 || len(old) > 0 && compareKeys(old[0], next[0]) < 0:
			change.Old, old = &old[0].Entry, old[1:]
		case len(old) == 0 || old[0].key != next[0].key:
			change.New, next = &next[0].Entry, next[1:]
		default:
			change, old, next = Change{&old[0].Entry, &next[0].Entry}, old[1:], next[1:]
			if *change.Old == *change.New {
				continue
			}
		}
		if err := d.visit(change); err != nil {
			return err
		}
	}
	return nil
}

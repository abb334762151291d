package dag

import (
	"errors"
	"fmt"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

const (
	// baseLimit caps the entries in each of Base.counterparts and Base.shared. Beyond it, the walk
	// skips nothing further.
	baseLimit = 1 << 20
	// Reads of the base DAG are limited to baseReadAllowance bytes plus baseReadFactor times the bytes
	// read of the new DAG; a factor of two is typical. Without a limit, crafted DAGs could have the
	// same large blocks compared with any number of small ones.
	baseReadAllowance = 64 << 20
	baseReadFactor    = 4
)

// ErrBase reports that the base DAG cannot be used for comparison. The caller should walk the new
// DAG in full.
var ErrBase = errors.New("cannot compare with the DAG of the pin being updated")

// Base is a complete local DAG from which a new DAG was derived. A walk of the new DAG skips the
// inner blocks that both share, with their subtrees, so its cost is proportional to the change.
//
// The DAGs are compared from the roots down, pairing blocks by their position among siblings. A
// block is skipped only if the base links to the same CID, so a wrong pairing costs time but not
// correctness.
type Base struct {
	root       cid.Cid
	read       func(cid.Cid) (blocks.Block, error)
	readBudget int // bytes that may still be read from the base

	counterparts map[string][]cid.Cid // base blocks to compare with each new block, by Key
	shared       Set                  // inner blocks that both DAGs share
	limit        int
}

// NewBase returns a Base for the complete DAG at root, for use by one walk. read must read a local block.
func NewBase(root cid.Cid, read func(cid.Cid) (blocks.Block, error)) *Base {
	return &Base{root: root, read: read, readBudget: baseReadAllowance, limit: baseLimit}
}

// SetBase makes the walk skip what it shares with a base DAG. The walk must be of unlimited depth
// and not yet started.
func (w *Walk) SetBase(f *Base) {
	w.base = f
	f.counterparts = map[string][]cid.Cid{Key(w.root): {f.root}}
}

// Removed returns a walk of the blocks that only the base has, or nil if the DAGs share nothing.
// Call it after the walk of the new DAG has ended. The new DAG's size is the base's size, minus the
// bytes of the returned walk, plus those of the new DAG's walk. That is exact unless a block of a
// shared subtree also appears under a changed block.
func (f *Base) Removed() (*Walk, error) {
	if f.shared.Len() == 0 {
		return nil, nil
	}
	w, err := NewWalk(f.root, -1)
	if err != nil {
		return nil, err
	}
	f.counterparts, w.base = nil, f
	return w, nil
}

// compare finds the links that a block of the new DAG shares with its counterpart in the base.
func (f *Base) compare(from blocks.Block, links []cid.Cid, seen *LevelSet) error {
	f.readBudget += baseReadFactor * len(from.RawData())
	candidates := f.counterparts[Key(from.Cid())]
	if len(candidates) == 0 {
		return nil
	}
	delete(f.counterparts, Key(from.Cid()))
	inNew := innerLinks(links)
	if inNew.Len() == 0 || f.shared.Len() > f.limit || f.readBudget <= 0 {
		return nil
	}
	var inBase Set
	var old []cid.Cid
	maxCommon := -1
	for _, c := range candidates {
		found, err := f.links(c)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrBase, err)
		}
		common := 0
		for _, l := range found {
			if inNew.Has(l) {
				common++
			}
		}
		if common > maxCommon {
			maxCommon, old, inBase = common, found, innerLinks(found)
		}
	}
	var changed, removed []cid.Cid
	for _, l := range links {
		switch {
		case !inNew.Has(l): // a leaf
		case !inBase.Has(l):
			changed = append(changed, l)
		case seen.Requested(l) == 0: // shared with the base; skip it unless the walk has already counted it
			f.shared.Visit(l)
		}
	}
	for _, l := range old {
		if inBase.Has(l) && !inNew.Has(l) {
			removed = append(removed, l)
		}
	}
	f.pair(changed, removed)
	return nil
}

func (f *Base) links(c cid.Cid) ([]cid.Cid, error) {
	b, ok := Identity(c)
	if !ok {
		var err error
		if b, err = f.read(c); err != nil {
			return nil, err
		}
	}
	f.readBudget -= len(b.RawData())
	return Links(b)
}

// pair records which removed blocks each changed block may replace. Insertions and deletions shift
// positions, so it aligns the lists from both ends.
func (f *Base) pair(changed, removed []cid.Cid) {
	for i, c := range changed {
		if len(f.counterparts) > f.limit {
			return
		}
		var candidates []cid.Cid
		if i < len(removed) {
			candidates = append(candidates, removed[i])
		}
		if j := i + len(removed) - len(changed); j >= 0 && j != i {
			candidates = append(candidates, removed[j])
		}
		if len(candidates) > 0 {
			f.counterparts[Key(c)] = candidates
		}
	}
}

// innerLinks returns the links that may have links of their own.
func innerLinks(links []cid.Cid) (out Set) {
	for _, c := range links {
		if c.Type() != cid.Raw {
			out.Visit(c)
		}
	}
	return out
}

package archive

import (
	"context"
	"math/big"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// Root is the content of a pin.
type Root struct {
	Cid   cid.Cid
	Depth int // levels below Cid; -1 for the entire DAG
}

// step is a block that a walk must visit, with the levels that it needs from it (see dag.AllLevels).
type step struct {
	cid    cid.Cid
	levels uint8
}

func (r Root) step() step { return step{r.Cid, dag.LevelsOf(r.Depth)} }

// stepSet is a sparse bitmap of steps, by the places of their blocks in the packs. It takes about a byte for
// each archived block at most, for each number of levels in use.
type stepSet map[stepWord]uint64

// stepWord names the bits of 64 consecutive blocks of a pack.
type stepWord struct {
	pack   packID
	number uint32
	levels uint8
}

// bit returns the place in a stepSet of s, whose block is at the given location. An inline block has an empty
// mask, so it is in no set. Following it again costs no more than reading the link to it.
func (s step) bit(at location) (word stepWord, mask uint64) {
	if at.inline() {
		return word, 0
	}
	return stepWord{at.pack, uint32(at.ordinal / 64), s.levels}, 1 << (at.ordinal % 64)
}

func (set stepSet) has(s step, at location) bool {
	word, mask := s.bit(at)
	return set[word]&mask != 0
}

// add reports whether the step is new.
func (set stepSet) add(s step, at location) bool {
	word, mask := s.bit(at)
	before := set[word]
	set[word] = before | mask
	return before&mask == 0
}

// descends reports whether there are steps below s, whose block is e.
func (s step) descends(e entry) bool { return s.levels != 1 && len(e.links) > 0 }

// below returns the steps for the links of s, last first, so that a stack yields them in order.
func (s step) below(e entry) ([]step, error) {
	links, err := e.linked()
	levels := max(s.levels, 1) - 1
	steps := make([]step, 0, len(links))
	for _, link := range slices.Backward(slices.Compact(links)) {
		steps = append(steps, step{link, levels})
	}
	return steps, err
}

// locate is catalog.find, and also finds a block that is inline in its CID. Such a block has no pack.
func (c *catalog) locate(id cid.Cid) (at location, found bool, err error) {
	if block, inline := dag.Identity(id); inline {
		return location{entry: describe(id, block.RawData())}, true, nil
	}
	return c.find(id)
}

func (l location) inline() bool { return l.pack == packID{} }

// walker follows the links in a catalog. It skips the subtrees that its earlier walks found complete, and
// for that remembers each block that has links, apart from the roots.
type walker struct {
	catalog  *catalog
	complete stepSet
}

func newWalker(c *catalog) *walker {
	return &walker{catalog: c, complete: stepSet{}}
}

// walk calls visit for the archived blocks of a root, possibly more than once, and returns the first block
// that is missing or cannot be decoded.
func (w *walker) walk(ctx context.Context, root Root, visit func(location) error) (missing cid.Cid, err error) {
	entered := stepSet{}
	for stack, top := []step{root.step()}, true; len(stack) > 0; top = false {
		next := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		at, found, err := w.catalog.locate(next.cid)
		if err == nil && found && !at.inline() {
			err = visit(at)
		}
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return missing, err
		}
		if !missing.Defined() && (!found || at.opaque && next.levels != 1) {
			missing = next.cid
		}
		if found && next.descends(at.entry) && (top || !w.complete.has(next, at) && entered.add(next, at)) {
			below, err := next.below(at.entry)
			if err != nil {
				return missing, w.catalog.fail(err)
			}
			stack = append(stack, below...)
		}
	}
	if !missing.Defined() {
		for word, bits := range entered {
			w.complete[word] |= bits
		}
	}
	return missing, nil
}

// usage records which blocks are needed, in a bit for each.
type usage struct {
	packs         map[packID]*packUsage
	blocks, bytes uint64
}

type packUsage struct {
	ordinals big.Int
	blocks   int
	stored   int64 // the bytes that the needed blocks take in the pack
}

func (u *usage) mark(at location) error {
	if u.packs == nil {
		u.packs = map[packID]*packUsage{}
	}
	pack := u.packs[at.pack]
	if pack == nil {
		pack = &packUsage{stored: int64(len(carHeader))}
		u.packs[at.pack] = pack
	}
	if pack.ordinals.Bit(at.ordinal) == 0 {
		pack.ordinals.SetBit(&pack.ordinals, at.ordinal, 1)
		var head [64]byte
		pack.blocks, pack.stored = pack.blocks+1, pack.stored+int64(len(appendSectionHead(head[:0], at.cid, at.size))+at.size)
		u.blocks, u.bytes = u.blocks+1, u.bytes+uint64(at.size)
	}
	return nil
}

func (u *usage) needs(at location) bool {
	pack := u.packs[at.pack]
	return pack != nil && pack.ordinals.Bit(at.ordinal) == 1
}

package dag

import (
	"math"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/storage/scratch"
)

// AllLevels is the level count that means a complete DAG. Otherwise 1 means the block alone, 2 the
// block and its children, and so on.
const AllLevels = 0

// LevelsOf converts a depth below the root, negative for unlimited, into a level count that
// includes the root.
func LevelsOf(depth int) uint8 { return uint8(min(max(depth+1, AllLevels), math.MaxUint8)) }

// LevelSet records for each CID the most levels (see AllLevels) that a depth-limited traversal
// needs from it. A block reached by several paths is revisited only if a path needs more levels, so
// at most once per level. AllLevels is not a valid count here.
type LevelSet struct {
	states map[digest]levelState
	table  *scratch.Table // replaces states after spill; if it fails, every block appears to be new
	count  int
}

// levelState holds how many levels from a block are needed and how many were traversed; 0 means none.
type levelState struct{ requested, followed uint8 }

// Request records that levels are needed from c. It reports false if at least as many were
// requested before.
func (r *LevelSet) Request(c cid.Cid, levels uint8) bool {
	d := digestOf(c)
	now := r.get(d)
	if now.requested >= levels {
		return false
	}
	if now.requested == 0 {
		r.count++
	}
	now.requested = levels
	r.set(d, now)
	return true
}

// Requested returns the levels needed from c, or 0 if it was never requested.
func (r *LevelSet) Requested(c cid.Cid) uint8 {
	return r.get(digestOf(c)).requested
}

// Follow records that the levels requested from c are being traversed. It returns that count and
// the count traversed before, which is 0 the first time.
func (r *LevelSet) Follow(c cid.Cid) (now, before uint8) {
	d := digestOf(c)
	at := r.get(d)
	if at.requested == 0 {
		return 0, 0
	}
	r.set(d, levelState{at.requested, at.requested})
	return at.requested, at.followed
}

// Len returns the number of CIDs.
func (r *LevelSet) Len() int { return r.count }

func (r *LevelSet) get(d digest) levelState {
	if r.table == nil {
		return r.states[d]
	}
	key := d // only the copy escapes to the heap
	if value, found := r.table.Find(key[:]); found {
		return levelState{value[0], value[1]}
	}
	return levelState{}
}

func (r *LevelSet) set(d digest, state levelState) {
	switch {
	case r.table != nil:
		key := d
		r.table.Insert(key[:], []byte{state.requested, state.followed})
	case r.states == nil:
		r.states = map[digest]levelState{d: state}
	default:
		r.states[d] = state
	}
}

// spill moves the set to dir if it has grown too large for memory.
func (r *LevelSet) spill(dir *scratch.Dir) {
	if r.table != nil || !dir.Spills(r.count*SetEntryMemory) {
		return
	}
	r.table = dir.Create()
	for d, state := range r.states {
		r.set(d, state)
	}
	r.states = nil
}

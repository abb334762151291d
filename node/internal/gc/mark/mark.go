package mark

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/dag"
	"github.com/holdfast-ipfs/holdfast/internal/storage/bloom"
)

// ahead is how many roots wait for the marking at a time.
const ahead = 4096

// Root is where a marking begins.
type Root struct {
	Cid cid.Cid
	// Whole says that all below it is here, because it is pinned: what is
	// missing hides what it links to, and nothing can be collected then.
	Whole bool
	// Wanted says that it is kept because the cluster asks for it, whether or not
	// it can ever be pinned.
	Wanted bool
	// Levels is how much of it is kept: see dag.LevelsOf. 0: all.
	Levels uint8
}

// Store has the blocks.
type Store interface {
	// Read reads a block, and compares it with its CID.
	Read(ctx context.Context, c cid.Cid) (blocks.Block, error)
	// DataAlone says that a block of dag-pb is there and links to nothing, where that can
	// be told without reading it. So most bytes of files need not be read.
	DataAlone(ctx context.Context, c cid.Cid) bool
}

// Mark is what was found so far. Each CID is looked at once, or where only some levels of a pin
// are kept once for each of these at most; so the strictest roots come first. It keeps a few other blocks by chance, less than one in a hundred: by that the
// many that link to nothing take 2 to 4 bytes of memory each. (INV-PINNED)
type Mark struct {
	from  Store
	below *Mark // has looked at much already; nil: nothing

	mu     sync.Mutex
	change *sync.Cond
	stack  []step
	kept   bloom.Set // as blocks are stored
	seen   dag.Set   // CIDs of roots, and of blocks that may have links
	partly dag.Reach // those of which some levels are kept
	holes  []step    // what was missing where that may be, and may come
	busy   int
	closed bool // no more roots come
	failed error
}

// step is a CID to be looked at.
type step struct {
	Root
	begins bool // it is a root; these come again, and are known then
}

// New begins with nothing, or with all that another mark has found, which is not changed. What
// that has missed is looked at again: it may have come, and lead to what was there already.
func New(from Store, below *Mark) *Mark {
	m := &Mark{from: from, below: below}
	m.kept.Begin(0)
	m.kept.Complete()
	if below != nil {
		m.stack = slices.Clone(below.holes)
	}
	m.change = sync.NewCond(&m.mu)
	return m
}

// Keeps says whether a block must be kept, of whatever codec. No marking is under way.
func (m *Mark) Keeps(c cid.Cid) bool {
	return m.kept.May(dag.Key(c)) || m.below != nil && m.below.Keeps(c)
}

// Run marks from the roots that feed adds, until all is marked or a step failed. It may be
// called again with more roots, or the same, unless it failed. add returns false when it has.
func (m *Mark) Run(ctx context.Context, feed func(add func(Root) bool) error) error {
	m.closed = false
	stop := context.AfterFunc(ctx, func() { m.fail(ctx.Err()) })
	defer stop()
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() { m.work(ctx) })
	}
	err := feed(m.add)
	m.mu.Lock()
	m.closed = true
	if m.failed == nil {
		m.failed = err
	}
	m.change.Broadcast()
	m.mu.Unlock()
	workers.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.failed == nil {
		// Ended, and not noticed yet: something may not have been marked.
		m.failed = ctx.Err()
	}
	return m.failed
}

// add takes a root once there is room.
func (m *Mark) add(r Root) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(m.stack) >= ahead && m.failed == nil {
		m.change.Wait()
	}
	m.push(step{r, true})
	m.change.Signal()
	return m.failed == nil
}

// push keeps a CID and schedules it, unless it was looked at before. The lock is held.
func (m *Mark) push(s step) {
	if m.looked(s.Root) {
		return
	}
	m.kept.Add(dag.Key(s.Cid))
	if s.Cid.Type() != cid.Raw && s.Levels != 1 {
		m.stack = append(m.stack, s)
	}
}

// looked says whether at least as much was looked at from there on.
func (m *Mark) looked(r Root) bool {
	return m.seen.Has(r.Cid) || r.Levels != dag.AllLevels && m.partly.Asked(r.Cid) >= r.Levels || m.below != nil && m.below.looked(r)
}

func (m *Mark) fail(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.failed == nil {
		m.failed = err
	}
	m.change.Broadcast()
}

func (m *Mark) work(ctx context.Context) {
	for {
		s, ok := m.next()
		if !ok {
			return
		}
		links, err := m.follow(ctx, s)
		if err != nil {
			m.fail(err)
		}
		own := make(map[cid.Cid]bool, len(links)) // a block may have one link thousands of times
		m.mu.Lock()
		for _, c := range links {
			if !own[c] {
				own[c] = true
				next := step{Root: s.Root}
				if next.Cid = c; next.Levels != dag.AllLevels {
					next.Levels--
				}
				m.push(next)
			}
		}
		m.busy--
		m.change.Broadcast()
		m.mu.Unlock()
	}
}

func (m *Mark) next() (step, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for m.failed == nil && len(m.stack) == 0 && (m.busy > 0 || !m.closed) {
		m.change.Wait()
	}
	if m.failed != nil || len(m.stack) == 0 {
		return step{}, false
	}
	s := m.stack[len(m.stack)-1]
	m.stack = m.stack[:len(m.stack)-1]
	m.busy++
	return s, true
}

// follow returns what a block links to, the first time that it is asked.
func (m *Mark) follow(ctx context.Context, s step) ([]cid.Cid, error) {
	leaf := s.Cid.Type() == cid.DagProtobuf && m.from.DataAlone(ctx, s.Cid)
	if leaf && !s.begins {
		return nil, nil // to look again costs little, and to remember it much
	}
	m.mu.Lock()
	first := !m.seen.Has(s.Cid)
	if s.Levels == dag.AllLevels {
		m.seen.Visit(s.Cid)
	} else if first {
		first = m.partly.Ask(s.Cid, s.Levels)
	}
	m.mu.Unlock()
	if leaf || !first {
		return nil, nil
	}
	links, err := linksOf(ctx, m.from, s.Root)
	var hole *HoleError
	if errors.As(err, &hole) && !s.Whole {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.holes = append(m.holes, s)
		return nil, nil
	}
	return links, err
}

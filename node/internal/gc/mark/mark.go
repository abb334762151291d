package mark

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/storage/bloom"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// maxQueued is the number of CIDs waiting to be visited at which adding another root blocks.
const maxQueued = 4096

// Root is a DAG whose blocks GC must keep.
type Root struct {
	Cid cid.Cid
	// Complete means that the DAG is pinned and must be entirely local. A missing block is then an
	// error, because it hides its links.
	Complete bool
	// Wanted means that the DAG is being fetched or is allocated to this peer, and may never become pinnable.
	Wanted bool
	// Levels limits the depth; see dag.LevelsOf. Zero means unlimited.
	Levels uint8
}

// Store reads the local blocks whose links the mark phase follows.
type Store interface {
	// Read reads and verifies a block.
	Read(ctx context.Context, c cid.Cid) (blocks.Block, error)
	// IsLeaf reports whether a stored dag-pb block is known to have no links without reading it in
	// full. This skips most bytes of files.
	IsLeaf(ctx context.Context, c cid.Cid) bool
}

// Set is the set of marked blocks. Each CID is visited once, or at most once per depth for
// depth-limited roots, so mark the strictest roots first. Leaves are kept in a Bloom filter at 2 to
// 4 bytes each, so under 1% of unreachable blocks are kept too. (INV-PINNED)
type Set struct {
	store Store
	base  *Set // earlier marks that this set extends; may be nil

	mu      sync.Mutex
	cond    *sync.Cond
	stack   []step
	marked  bloom.Set    // by multihash
	seen    dag.Set      // visited roots and blocks that may have links
	limited dag.LevelSet // visited to a limited depth
	// missing has the missing roots of incomplete DAGs, and the parents of their other missing blocks. One
	// parent can have tens of thousands of those.
	missing map[Root]bool
	reading map[Root]bool // by the workers
	busy    int
	closed  bool // no more roots will be added
	err     error
}

// step is a CID to visit.
type step struct {
	Root
	parent *Root // nil for a root, which is added to seen even if it is a leaf, because roots are listed repeatedly
}

// New returns a set that extends base, which may be nil and is not modified. Blocks that base found
// missing are visited again, because they may have arrived and may link to existing blocks.
func New(store Store, base *Set) *Set {
	m := &Set{store: store, base: base, missing: map[Root]bool{}, reading: map[Root]bool{}}
	m.marked.Begin(0)
	m.marked.Complete()
	if base != nil {
		for r := range base.missing {
			m.stack = append(m.stack, step{Root: r})
		}
	}
	m.cond = sync.NewCond(&m.mu)
	return m
}

// Has reports whether a block is marked, regardless of its codec. It must not be called during Run.
func (m *Set) Has(c cid.Cid) bool {
	return m.marked.May(dag.Key(c)) || m.base != nil && m.base.Has(c)
}

// Incomplete reports whether a block was missing, so that its links are unknown. It must not be called
// during Run.
func (m *Set) Incomplete() bool { return len(m.missing) > 0 }

// Run marks from the roots that feed adds, until all are marked or an error occurs, after which add
// returns false. Unless it failed, Run may be called again with the same or new roots.
func (m *Set) Run(ctx context.Context, feed func(add func(Root) bool) error) error {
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
	if m.err == nil {
		m.err = err
	}
	m.cond.Broadcast()
	m.mu.Unlock()
	workers.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.err == nil {
		// ctx may have ended unnoticed, leaving blocks unmarked.
		m.err = ctx.Err()
	}
	return m.err
}

// add queues a root, waiting while the stack is full.
func (m *Set) add(r Root) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(m.stack) >= maxQueued && m.err == nil {
		m.cond.Wait()
	}
	m.push(step{Root: r})
	m.cond.Signal()
	return m.err == nil
}

// push marks a CID and schedules its visit, unless it was visited already. The caller holds mu.
func (m *Set) push(s step) {
	if m.visited(s.Root) {
		return
	}
	m.marked.Add(dag.Key(s.Cid))
	if s.Cid.Type() != cid.Raw && s.Levels != 1 {
		m.stack = append(m.stack, s)
	}
}

// visited reports whether r.Cid was visited to at least r's depth.
func (m *Set) visited(r Root) bool {
	return m.seen.Has(r.Cid) || r.Levels != dag.AllLevels && m.limited.Requested(r.Cid) >= r.Levels || m.base != nil && m.base.visited(r)
}

func (m *Set) fail(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.err == nil {
		m.err = err
	}
	m.cond.Broadcast()
}

func (m *Set) work(ctx context.Context) {
	for {
		s, ok := m.next()
		if !ok {
			return
		}
		links, err := m.follow(ctx, s)
		if err != nil {
			m.fail(err)
		}
		parent := s.Root
		queued := make(map[cid.Cid]bool, len(links)) // a block may repeat one link thousands of times
		m.mu.Lock()
		for _, c := range links {
			if !queued[c] {
				queued[c] = true
				next := step{parent, &parent}
				if next.Cid = c; next.Levels != dag.AllLevels {
					next.Levels--
				}
				m.push(next)
			}
		}
		m.busy--
		m.cond.Broadcast()
		m.mu.Unlock()
	}
}

func (m *Set) next() (step, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for m.err == nil && len(m.stack) == 0 && (m.busy > 0 || !m.closed) {
		m.cond.Wait()
	}
	if m.err != nil || len(m.stack) == 0 {
		return step{}, false
	}
	s := m.stack[len(m.stack)-1]
	m.stack = m.stack[:len(m.stack)-1]
	m.busy++
	return s, true
}

// follow returns a block's links on its first visit.
func (m *Set) follow(ctx context.Context, s step) (links []cid.Cid, err error) {
	leaf := s.Cid.Type() == cid.DagProtobuf && m.store.IsLeaf(ctx, s.Cid)
	if leaf && s.parent != nil {
		return nil, nil // checking again is cheaper than remembering it
	}
	m.mu.Lock()
	known := m.seen.Has(s.Cid) || s.Levels != dag.AllLevels && m.limited.Requested(s.Cid) >= s.Levels || m.reading[s.Root]
	if !known {
		m.reading[s.Root] = true
	}
	m.mu.Unlock()
	if known {
		return nil, nil
	}
	if !leaf {
		links, err = linksOf(ctx, m.store, s.Root)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.reading, s.Root)
	var missing *MissingBlockError
	switch {
	case errors.As(err, &missing) && !s.Complete:
		m.missing[*cmp.Or(s.parent, &s.Root)] = true
		return nil, nil
	case s.Levels == dag.AllLevels:
		m.seen.Visit(s.Cid)
	default:
		m.limited.Request(s.Cid, s.Levels)
	}
	return links, err
}

// linksOf returns the links of a block. A corrupt or missing block is an error, because its links
// are unknown. So is an unsupported codec, unless the root is only Wanted: that pin has failed, and
// nothing below the block was fetched. A block that is invalid under its codec has no links.
func linksOf(ctx context.Context, store Store, r Root) ([]cid.Cid, error) {
	if err := dag.CheckCodec(r.Cid); err != nil {
		if r.Wanted {
			return nil, nil
		}
		return nil, fmt.Errorf("a pin or MFS entry on this node links to a block that cannot be decoded; "+
			"remove it on the node itself ('ipfs pin ls' lists its pins): %w", err)
	}
	b, ok := dag.Identity(r.Cid)
	if !ok {
		var err error
		b, err = store.Read(ctx, r.Cid)
		var corrupt *blockrepo.CorruptError
		switch {
		case blockrepo.IsMissing(err) && !errors.As(err, &corrupt):
			return nil, &MissingBlockError{r.Cid}
		case err != nil:
			return nil, fmt.Errorf("read block %s: %w", r.Cid, err)
		}
	}
	links, err := dag.Links(b)
	if err != nil && api.CodeOf(err) == api.CodeInvalid {
		return nil, nil // the block is kept, and has no links
	}
	return links, err
}

// MissingBlockError reports that a block of a pin is missing.
type MissingBlockError struct{ Cid cid.Cid }

func (e *MissingBlockError) Error() string {
	return fmt.Sprintf("block %s of a pin is missing, so its links are unknown", e.Cid)
}

func (e *MissingBlockError) Unwrap() error { return api.ErrUnavailable }

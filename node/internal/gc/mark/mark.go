package mark

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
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

// Feed passes roots to add until that returns false.
type Feed func(add func(Root) bool) error

// Store reads the local blocks whose links the mark phase follows.
type Store interface {
	// Read reads and verifies a block.
	Read(ctx context.Context, c cid.Cid) (blocks.Block, error)
	// IsLeaf reports whether a stored dag-pb block is known to have no links without reading it in
	// full. This skips most bytes of files.
	IsLeaf(ctx context.Context, c cid.Cid) bool
}

// Arrivals reports the missing blocks of incomplete DAGs once they are stored.
type Arrivals interface {
	// Await starts to watch for a block.
	Await(cid.Cid)
	// Take returns the awaited blocks, under any codec, that arrived since the last call, and possibly others.
	Take() []cid.Cid
}

// Set is the set of marked blocks. Each CID is visited once, or at most once per depth for
// depth-limited roots, so mark the strictest roots first. (INV-PINNED)
type Set struct {
	store    Store
	arrivals Arrivals // nil if all roots are Complete
	base     *Set     // whose visits need not be repeated; may be nil
	dir      *directory
	saves    bool // checkpoints
	resumed  bool // from a checkpoint

	mu         sync.Mutex
	cond       *sync.Cond
	stack      []step
	marked     table             // blockKey and rootKey
	visits     table             // visitKey of roots and blocks that may have links, and missKey
	roots      uint64            // sum of the rootKeys, if the set saves checkpoints
	missed     map[missKind]bool // of all missKeys
	deferred   map[key][]Root    // by the blockKey that they wait for
	tinyLeaves int               // visited so far
	partlyHeld bool              // some keys did not fit on the disk
	spilledAt  time.Time
	spilling   bool          // one goroutine uses the fields above without mu
	reading    map[Root]bool // by the workers
	hurried    bool          // see RunHurried
	closed     bool          // no more roots will be added
	err        error
}

// step is a CID to visit. It is marked already.
type step struct {
	Root
	Linked bool // its parent's visit has asked IsLeaf
}

// missKind is a Root without its hash.
type missKind struct {
	codec  uint64
	wanted bool
	levels uint8
}

// New returns a temporary set that skips what base, if not nil, has visited. The last Run of base must have
// succeeded whenever this set runs. arrivals may be nil if all roots are Complete.
func (s *Scratch) New(store Store, base *Set, arrivals Arrivals) *Set {
	s.sets++
	m := newSet(store, base, s.directory(strconv.Itoa(s.sets)))
	m.arrivals, m.deferred = arrivals, map[key][]Root{}
	return m
}

func newSet(store Store, base *Set, dir *directory) *Set {
	m := &Set{store: store, base: base, dir: dir, marked: newTable(shortKey), visits: newTable(longKey),
		missed: map[missKind]bool{}, reading: map[Root]bool{}, spilledAt: time.Now()}
	m.cond = sync.NewCond(&m.mu)
	return m
}

// Close closes the files of the set, and removes those of a temporary one.
func (m *Set) Close() {
	closeRuns(m.marked.runs)
	closeRuns(m.visits.runs)
	m.marked, m.visits = newTable(shortKey), newTable(longKey)
	if !m.saves {
		m.dir.warn(m.dir.FS.RemoveAll(m.dir.path))
	}
}

// Has reports whether this set, not counting its base, has marked a block under any codec. Calls in the order
// of the datastore's keys are the fastest. It must not be called concurrently or during Run.
func (m *Set) Has(c cid.Cid) (bool, error) {
	k := blockKey(c)
	if m.partlyHeld && m.dir.overflow.has(k) {
		return true, nil
	}
	return m.marked.has(k)
}

// Incomplete reports whether a block was ever missing, so that its links were unknown. It must not be called
// during Run.
func (m *Set) Incomplete() bool { return len(m.missed) > 0 }

// Run marks from the roots that feed adds, and from missing blocks that have arrived, which may link to existing
// ones. After an error add returns false. The next Run then continues with the roots for which it returned true.
func (m *Set) Run(ctx context.Context, feed Feed) error {
	m.hurried = false
	err := m.run(ctx, feed)
	if err == nil && m.saves && len(m.marked.runs) > 0 { // so that a restart during the sweep repeats no visit
		return m.spill(ctx)
	}
	return err
}

// RunHurried is Run for a caller that blocks writers. It writes no file, so ctx must have a short deadline.
func (m *Set) RunHurried(ctx context.Context, feed Feed) error {
	m.hurried = true
	return m.run(ctx, feed)
}

func (m *Set) run(ctx context.Context, feed Feed) error {
	m.closed, m.err = false, nil
	m.queueArrivals()
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() { m.work(ctx) })
	}
	err := feed(func(r Root) bool { return m.add(ctx, r) })
	m.mu.Lock()
	m.closed = true
	m.fail(err)
	m.cond.Broadcast()
	m.mu.Unlock()
	workers.Wait()
	return cmp.Or(m.err, ctx.Err()) // the end of ctx may have cut feed short unnoticed
}

// Defer adds a root in the first Run that begins after a block has arrived. Until then it marks and reads nothing.
// Only a Feed of this set may call it.
func (m *Set) Defer(r Root, until cid.Cid) {
	k := blockKey(until)
	m.deferred[k] = append(m.deferred[k], r)
	m.arrivals.Await(until)
}

func (m *Set) queueArrivals() {
	if m.arrivals == nil {
		return
	}
	for _, c := range m.arrivals.Take() {
		k := blockKey(c)
		for _, r := range m.deferred[k] {
			m.queue(r)
		}
		delete(m.deferred, k)
		for kind := range m.missed {
			r := Root{Cid: cid.NewCidV1(kind.codec, c.Hash()), Wanted: kind.wanted, Levels: kind.levels}
			if missed, err := m.visits.has(missKey(r)); missed || err != nil { // a needless visit only keeps garbage
				m.marked.add(blockKey(r.Cid))
				m.stack = append(m.stack, step{Root: r})
			}
		}
	}
}

// fail ends the Run unless err is nil. The caller holds mu.
func (m *Set) fail(err error) {
	if m.err == nil && err != nil {
		m.err = err
		m.cond.Broadcast()
	}
}

// await waits until ready returns true, and spills first if that is due. It returns false if the Run has failed.
// The caller holds mu.
func (m *Set) await(ctx context.Context, ready func() bool) bool {
	for m.fail(ctx.Err()); m.err == nil; m.fail(ctx.Err()) {
		switch {
		case m.spilling:
		case !m.spillDue():
			if ready() {
				return true
			}
		case len(m.reading) == 0:
			m.spilling = true
			m.mu.Unlock()
			err := m.spill(ctx)
			m.mu.Lock()
			m.spilling = false
			m.fail(err)
			m.cond.Broadcast()
			continue
		}
		m.cond.Wait()
	}
	return false
}

// add queues a root, waiting while the stack is full.
func (m *Set) add(ctx context.Context, r Root) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.await(ctx, func() bool { return len(m.stack) < maxQueued }) {
		return false
	}
	if m.saves {
		m.fail(m.recordRoot(r))
	}
	m.queue(r)
	return m.err == nil
}

// queue marks a root, and queues it if it needs a visit. The caller holds mu, or no worker runs.
func (m *Set) queue(r Root) {
	if !r.mayLink() {
		m.marked.add(blockKey(r.Cid))
	} else if !m.visited(r) {
		m.marked.add(blockKey(r.Cid))
		m.stack = append(m.stack, step{Root: r})
		m.cond.Signal()
	}
}

func (r Root) mayLink() bool { return r.Cid.Type() != cid.Raw && r.Levels != 1 }

// visited reports whether r.Cid was visited to r's depth or without a limit. The caller holds mu.
func (m *Set) visited(r Root) bool {
	k := visitKey(r)
	for in := m; in != nil; in = in.base {
		found, err := in.visits.has(k)
		if m.fail(err); found {
			return true
		}
	}
	return r.Levels != dag.AllLevels && m.visited(Root{Cid: r.Cid})
}

// Store.IsLeaf does not know leaves of up to tinyLeafBytes, which are in no pack. Visits take memory, so only the first
// maxTinyLeaves are kept. A later one is read for each block that links to it, which costs as much as IsLeaf.
const tinyLeafBytes, maxTinyLeaves = 512, 1 << 16

// work visits queued CIDs. A visit takes effect at once and entirely, or else its CID is queued again.
func (m *Set) work(ctx context.Context) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for m.await(ctx, func() bool { return len(m.stack) > 0 || m.closed && len(m.reading) == 0 }) && len(m.stack) > 0 {
		s := m.stack[len(m.stack)-1]
		if m.stack = m.stack[:len(m.stack)-1]; m.reading[s.Root] || m.visited(s.Root) {
			m.cond.Broadcast()
			continue
		}
		m.reading[s.Root] = true
		m.mu.Unlock()
		marks, below, size, err := m.visit(ctx, s)
		m.mu.Lock()
		switch {
		case err == nil && s.Linked && len(marks) == 0 && size <= tinyLeafBytes:
			if m.tinyLeaves++; m.tinyLeaves <= maxTinyLeaves {
				m.visits.add(visitKey(s.Root))
			}
		case err == nil:
			m.visits.add(visitKey(s.Root))
			for _, k := range marks {
				m.marked.add(k)
			}
			m.stack = append(m.stack, below...)
		case !s.Complete && isMissing(err):
			m.visits.add(missKey(s.Root))
			m.missed[missKind{s.Cid.Type(), s.Wanted, s.Levels}] = true
		default:
			m.stack = append(m.stack, s)
			m.fail(err)
		}
		delete(m.reading, s.Root)
		m.cond.Broadcast()
	}
}

// visit returns the marks for a block's links, those links that need a visit, and the bytes read. Leaves need none: asking
// IsLeaf again is cheaper than remembering them.
func (m *Set) visit(ctx context.Context, s step) (marks []key, below []step, size int, err error) {
	if !s.Linked && m.isLeaf(ctx, s.Cid) {
		return nil, nil, 0, nil
	}
	links, size, err := linksOf(ctx, m.store, s.Root)
	if !s.Complete && isMissing(err) {
		m.arrivals.Await(s.Cid)
		links, size, err = linksOf(ctx, m.store, s.Root) // it may have arrived just before
	}
	if err != nil {
		return nil, nil, 0, err
	}
	next := step{Root: s.Root, Linked: true}
	if next.Levels != dag.AllLevels {
		next.Levels--
	}
	distinct := make(map[cid.Cid]bool, len(links)) // a block may repeat one link thousands of times
	for _, next.Cid = range links {
		if err := ctx.Err(); err != nil {
			return nil, nil, 0, err
		}
		if distinct[next.Cid] {
			continue
		}
		distinct[next.Cid], marks = true, append(marks, blockKey(next.Cid))
		if next.mayLink() && !m.isLeaf(ctx, next.Cid) {
			below = append(below, next)
		}
	}
	return marks, below, size, nil
}

func (m *Set) isLeaf(ctx context.Context, c cid.Cid) bool {
	return c.Type() == cid.DagProtobuf && m.store.IsLeaf(ctx, c)
}

func isMissing(err error) bool {
	_, missing := errors.AsType[*MissingBlockError](err)
	return missing
}

// linksOf returns the links and the size of a block. A corrupt or missing block is an error, because its links
// are unknown. So is an unsupported codec, unless the root is only Wanted: that pin has failed, and
// nothing below the block was fetched. A block that is invalid under its codec has no links.
func linksOf(ctx context.Context, store Store, r Root) (_ []cid.Cid, size int, _ error) {
	if err := dag.CheckCodec(r.Cid); err != nil {
		if r.Wanted {
			return nil, 0, nil
		}
		return nil, 0, fmt.Errorf("a pin or MFS entry on this node links to a block that cannot be decoded; "+
			"remove it on the node itself ('ipfs pin ls' lists its pins): %w", err)
	}
	b, ok := dag.Identity(r.Cid)
	if !ok {
		var err error
		b, err = store.Read(ctx, r.Cid)
		var corrupt *blockrepo.CorruptError
		switch {
		case blockrepo.IsMissing(err) && !errors.As(err, &corrupt):
			return nil, 0, &MissingBlockError{r.Cid}
		case err != nil:
			return nil, 0, fmt.Errorf("read block %s: %w", r.Cid, err)
		}
	}
	links, err := dag.Links(b)
	if err != nil && api.CodeOf(err) == api.CodeInvalid {
		return nil, len(b.RawData()), nil // the block is kept, and has no links
	}
	return links, len(b.RawData()), err
}

// MissingBlockError reports that a block of a pin is missing.
type MissingBlockError struct{ Cid cid.Cid }

func (e *MissingBlockError) Error() string {
	return fmt.Sprintf("block %s of a pin is missing, so its links are unknown", e.Cid)
}

func (e *MissingBlockError) Unwrap() error { return api.ErrUnavailable }

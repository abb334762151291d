package node

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/mark"
)

// gcMarksDir is the directory in the repository for the marks of a large or long GC run.
const gcMarksDir = "gc-marks"

// gcMarks holds the blocks that one GC run has found to be in use.
type gcMarks struct {
	node     *Node
	open     *openNode
	onStale  func() // see Node.collect
	scratch  *mark.Scratch
	arrivals *blockrepo.Arrivals
	pins     *blockrepo.PinList
	wanted   contract.Wanted // lists the pins allocated to this peer, pinned yet or not; may be nil

	pinned  *mark.Set // the pins of the first listing; only this set survives a restart
	added   *mark.Set // later pins
	partial *mark.Set // DAGs that may be incomplete: MFS, fetches and Config.Wanted

	locked  bool      // marking blocks writers
	updated time.Time // when the last successful marking began
	unsure  error     // a missing block may be on a disk that was out of use, so nothing may be removed
}

func newGCMarks(n *Node, o *openNode, onStale func()) *gcMarks {
	scratch := n.gcScratch()
	scratch.Free = o.space.ScratchFree
	return &gcMarks{node: n, open: o, onStale: onStale, scratch: scratch, arrivals: o.store.WatchArrivals(), pins: o.store.ListPins()}
}

func (n *Node) gcScratch() *mark.Scratch {
	scratch := &mark.Scratch{FS: vfs.Default, Dir: filepath.Join(n.config.Dir, gcMarksDir), Limit: n.gc.marksLimit, Logger: n.logger}
	if n.seams != nil {
		scratch.FS = n.seams.FS
	}
	return scratch
}

// close releases the marks. Unless the sweep has finished, it leaves their checkpoint.
func (m *gcMarks) close(finished bool) {
	m.pins.Close()
	m.arrivals.Close()
	for _, set := range []*mark.Set{m.pinned, m.added, m.partial} {
		if set != nil {
			set.Close()
		}
	}
	if finished {
		m.scratch.Remove()
	}
}

// markAll runs the mark phase concurrently with writers.
func (m *gcMarks) markAll(ctx context.Context) error {
	m.updated = time.Now()
	if m.node.config.Wanted != nil {
		m.wanted = m.node.config.Wanted()
	}
	if err := m.markPins(ctx); err != nil {
		return err
	}
	store := markStore{m.open}
	m.added = m.scratch.New(store, m.pinned, nil)
	m.partial = m.scratch.New(fetchingStore{partialStore{store}, m.node.blockReader, &m.locked}, m.added, m.arrivals)
	return m.markPartial(ctx, m.partialRoots(ctx))
}

// markPins fills pinned. A block can appear to be missing because its pin was removed meanwhile or since
// the checkpoint, so that is an error only on the second attempt.
func (m *gcMarks) markPins(ctx context.Context) (err error) {
	allPins := func() mark.Feed {
		m.pins = m.open.store.ListPins()
		return pinRoots(ctx, m.pins)
	}
	if m.pinned, err = m.scratch.Resume(ctx, markStore{m.open}); err != nil {
		return err
	}
	stale, err := m.pinned.Stale(allPins())
	switch {
	case err != nil:
		return err
	case stale && m.onStale != nil:
		m.onStale()
	case stale:
		m.pinned.Reset()
		stale = false
	}
	err = m.pinned.Run(ctx, allPins())
	if _, missing := errors.AsType[*mark.MissingBlockError](err); missing || stale && err != nil && ctx.Err() == nil {
		m.pinned.Reset()
		err = m.pinned.Run(ctx, allPins())
	}
	return err
}

// update marks the roots that were added since the last marking. If ctx ends, the next call continues.
func (m *gcMarks) update(ctx context.Context, locked bool) error {
	begun := time.Now()
	m.locked = locked
	if err := m.run(ctx, m.added, pinRoots(ctx, m.pins)); err != nil {
		return err
	}
	if err := m.markPartial(ctx, append([]mark.Feed{m.addedRoots}, m.partialRoots(ctx)...)); err != nil {
		return err
	}
	m.updated = begun
	return nil
}

func (m *gcMarks) run(ctx context.Context, set *mark.Set, feed mark.Feed) error {
	if m.locked {
		return set.RunHurried(ctx, feed)
	}
	return set.Run(ctx, feed)
}

// markPartial extends partial. It sets unsure if a DAG lacks a block while a disk is absent and not
// indexed, because that block may be there and link to blocks on the other disks.
func (m *gcMarks) markPartial(ctx context.Context, feeds []mark.Feed) (err error) {
	disks := m.open.store.Disks()
	losses, absent := disks.Losses(), disks.Unindexed()
	for _, feed := range feeds {
		if err = m.run(ctx, m.partial, feed); err != nil {
			break
		}
	}
	switch {
	case !m.partial.Incomplete():
	case len(absent) > 0:
		m.unsure = errDisksAbsent(absent)
	case disks.Losses() != losses:
		m.unsure = errDiskLost
	}
	return err
}

// explain wraps an error of the mark phase. If a block is missing, it records the block for
// repair, which works even on a full disk. GC cannot proceed until then.
func (m *gcMarks) explain(ctx context.Context, err error) error {
	var missing *mark.MissingBlockError
	if errors.As(err, &missing) {
		err = errors.Join(err, m.open.corrupt.RecordMissing(ctx, blockrepo.Key(missing.Cid)))
	}
	if _, corrupt := errors.AsType[*blockrepo.CorruptError](err); corrupt || missing != nil {
		err = fmt.Errorf("%w; if no peer has it, add the content again or remove its pin, which 'cluster-ctl status --filter pin_error' "+
			"or, for the node's own pins, 'cluster-ctl ipfs pins' lists", err)
	}
	if err != nil {
		return fmt.Errorf("stopped because the blocks in use cannot be determined: %w", err)
	}
	return nil
}

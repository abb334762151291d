package mark

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

const (
	savedDir       = "pinned"
	checkpointFile = "checkpoint"
	// checkpointFormat must change with the keys, and with the links that dag.Links finds in any block.
	checkpointFormat = 1
	// checkpointInterval is the most work that a restart loses.
	checkpointInterval = time.Minute
)

// checkpoint is a Set between two visits. Each link of a visited block is marked, and is a leaf, visited or
// queued. That is a statement about hashes, which no later change to the blocks or the pins can make false, so an
// old checkpoint can keep garbage but cannot lose a block. (INV-PINNED)
type checkpoint struct {
	Format         int
	Marked, Visits []runInfo
	Queued         []step
	Roots          uint64 // see Set.roots
}

// HasCheckpoint reports whether an earlier GC run left a checkpoint, usable or not.
func (s *Scratch) HasCheckpoint() bool {
	_, err := s.FS.Stat(s.FS.PathJoin(s.Dir, savedDir, checkpointFile))
	return err == nil
}

// Resume returns a set that saves checkpoints, and continues from the last one if that is intact. It must be
// the first set of s, and all its roots must be Complete. It fails only if ctx ends.
func (s *Scratch) Resume(ctx context.Context, store Store) (*Set, error) {
	m := newSet(store, nil, s.directory(savedDir))
	m.saves = true
	if err := m.load(ctx); err != nil {
		if m.Close(); ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if !errors.Is(err, fs.ErrNotExist) {
			s.Logger.Warn("the marks of an interrupted GC are unusable, so marking starts again", "err", err)
		}
		m.Reset()
	} else {
		s.Logger.Info("GC found the marks of an interrupted run", "queued", len(m.stack))
	}
	return m, nil
}

// Reset empties a set that Resume returned, and deletes its checkpoint.
func (m *Set) Reset() {
	m.Close()
	m.dir.Remove()
	m.stack, m.roots, m.resumed, m.partlyHeld = nil, 0, false, false
}

func (m *Set) load(ctx context.Context) error {
	const sumBytes = 8
	data, err := atomicfile.Read(m.dir.FS, m.dir.FS.PathJoin(m.dir.path, checkpointFile))
	if err != nil {
		return err
	}
	end := len(data) - sumBytes
	if end < 0 || binary.BigEndian.Uint64(data[end:]) != xxhash.Sum64(data[:end]) {
		return errCorrupt
	}
	var saved checkpoint
	if err := gob.NewDecoder(bytes.NewReader(data[:end])).Decode(&saved); err != nil {
		return err
	}
	if saved.Format != checkpointFormat {
		return fmt.Errorf("unknown format %d", saved.Format)
	}
	m.stack, m.roots, m.resumed = saved.Queued, saved.Roots, true
	return errors.Join(m.loadRuns(ctx, &m.marked, saved.Marked), m.loadRuns(ctx, &m.visits, saved.Visits))
}

func (m *Set) loadRuns(ctx context.Context, into *table, infos []runInfo) error {
	for _, info := range infos {
		r, err := openRun(ctx, m.dir.FS, m.dir.pathOf(info), info, into.width)
		if err != nil {
			return err
		}
		into.runs, m.dir.last = append(into.runs, r), max(m.dir.last, info.Number)
	}
	return nil
}

// recordRoot adds r to Set.roots. The caller holds mu.
func (m *Set) recordRoot(r Root) error {
	k := rootKey(r)
	if m.resumed {
		if known, err := m.marked.has(k); known || err != nil {
			return err
		}
	}
	m.marked.add(k)
	m.roots += k.hi
	return nil
}

// Stale reports whether the checkpoint may have a root that feed no longer adds, so that the set would keep
// garbage. It reads no block, and must precede Run.
func (m *Set) Stale(feed Feed) (bool, error) {
	if !m.resumed {
		return false, nil
	}
	var sum uint64
	var failed error
	err := feed(func(r Root) bool {
		k := rootKey(r)
		if known, err := m.marked.has(k); err != nil {
			failed = err
		} else if known {
			sum += k.hi
		}
		return failed == nil
	})
	return sum != m.roots, errors.Join(err, failed)
}

// MemoryFull reports whether the next Run will move marks to the disk. It must not be called during Run.
func (m *Set) MemoryFull() bool { return len(m.marked.recent)+len(m.visits.recent) >= m.dir.limit() }

func (m *Set) spillDue() bool {
	return !m.hurried && (m.MemoryFull() || m.saves && time.Since(m.spilledAt) >= checkpointInterval)
}

// spill moves the recent keys to the disk and saves a checkpoint. If the disk fails or is full, it packs them
// in memory instead. No visit may be in progress. It fails only if ctx ends.
func (m *Set) spill(ctx context.Context) error {
	full := m.MemoryFull()
	err := errors.Join(m.visits.flush(ctx, m.dir), m.marked.flush(ctx, m.dir))
	if err == nil {
		err = errors.Join(m.visits.merge(ctx, m.dir), m.marked.merge(ctx, m.dir), m.save())
	} else if full && ctx.Err() == nil {
		m.visits.hold()
		for k := range m.marked.recent {
			m.dir.overflow.add(k)
		}
		clear(m.marked.recent)
		m.partlyHeld = true
	}
	if m.spilledAt = time.Now(); ctx.Err() == nil {
		m.dir.warn(err)
	}
	return ctx.Err()
}

// save writes a checkpoint if the set saves any and is entirely on disk, and removes the merged runs.
func (m *Set) save() error {
	saved := checkpoint{Format: checkpointFormat, Marked: m.marked.infos(), Visits: m.visits.infos(), Queued: m.stack, Roots: m.roots}
	if len(saved.Marked)+len(saved.Visits) == 0 {
		return nil
	}
	if m.saves && !m.partlyHeld {
		var data bytes.Buffer
		if err := gob.NewEncoder(&data).Encode(saved); err != nil {
			return err
		}
		if m.dir.Free()/2 < uint64(data.Len()) {
			return errNoSpace
		}
		path := m.dir.FS.PathJoin(m.dir.path, checkpointFile)
		if err := atomicfile.Replace(m.dir.FS, path, binary.BigEndian.AppendUint64(data.Bytes(), xxhash.Sum64(data.Bytes()))); err != nil {
			return err
		}
	}
	return m.dir.prune(slices.Concat(saved.Marked, saved.Visits))
}

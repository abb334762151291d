package pack

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// suffix is the extension of packs. Each is a CARv1 archive that other tools can read. All its CIDs
// have the raw codec.
const suffix = diskset.PackSuffix

// header starts each pack. The format requires a root, so it names the empty identity CID.
var header = func() []byte {
	const roots = "\xa2\x65roots\x81\xd8\x2a\x45\x00\x01\x55\x00\x00\x67version\x01" // CBOR
	return append([]byte{byte(len(roots))}, roots...)
}()

// writebackBytes is how many bytes are written between starts of writeback, so that a sync has
// little left to do.
const writebackBytes = 8 << 20

// cachedFiles is how many of the finished packs may stay in the page cache. A large add would
// otherwise evict everything else, and on a virtual machine touching new memory can cost more than
// the rest of the add (see docs/internals/decisions/block-transfer.md).
const cachedFiles = 1

// file is a pack that is being written or is not yet synced.
type file struct {
	number uint64
	on     *diskset.Volume
	// writer writes and starts writeback, which may consume a disk error: the kernel reports it once
	// per open file. syncer is a second descriptor, so that a sync sees every error.
	writer, syncer vfs.File
	end            int64 // bytes
	writeback      int64 // offset up to which writeback was started
	blocks         int   // number written
	finished       bool  // no more blocks will be appended
	dirSynced      bool  // its directory entry is durable
	broken         bool  // a write failed, so nothing may be appended
	// syncFailed means that the file's data may never reach the disk, even if a later sync succeeds.
	syncFailed atomic.Bool
	dirty      atomic.Bool // written since its last sync began
	indexed    bool        // the index refers, or once referred, to it

	corrupt []write // copies of corrupt blocks, without their data; guarded by Store.locationMu
}

func (f *file) close() error { return errors.Join(f.writer.Close(), f.syncer.Close()) }

// nameOf returns the file name of a pack. Numbers are random, so that a stale index entry cannot refer
// to a newer file.
func nameOf(number uint64) string { return fmt.Sprintf("%016x%s", number, suffix) }

func pathOn(v *diskset.Volume, number uint64) string { return v.FS.PathJoin(v.Dir, nameOf(number)) }

// path returns the path of a pack for messages, or its name if it is on no disk.
func (s *Store) path(number uint64) string {
	if v := s.volumeOf(number); v != nil {
		return pathOn(v, number)
	}
	return nameOf(number)
}

func numberOf(name string) (uint64, bool) {
	digits, ok := strings.CutSuffix(name, suffix)
	number, err := strconv.ParseUint(digits, 16, 64)
	return number, ok && len(digits) == 16 && err == nil
}

// createFile starts a new active file. The caller holds appendMu.
func (s *Store) createFile(a *appender, v *diskset.Volume) error {
	number := rand.Uint64() | 1 // 0 means no file
	to, err := v.FS.OpenReadWrite(pathOn(v, number), vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("create pack: %w", err)
	}
	synced, err := v.FS.Open(pathOn(v, number))
	if err != nil {
		return errors.Join(fmt.Errorf("open pack: %w", err), to.Close(), v.FS.Remove(pathOn(v, number)))
	}
	f := &file{number: number, on: v, writer: to, syncer: synced}
	s.mu.Lock()
	s.unsynced = append(s.unsynced, f)
	s.mu.Unlock()
	a.active = f
	return s.write(a, header)
}

// evictOldFiles drops older packs from the page cache once they are on disk; after a failed sync,
// rewriteFailed reads from the cache. It runs in the background, because it would slow writes by a
// fifth. The caller holds appendMu.
func (s *Store) evictOldFiles() {
	if len(s.cached) <= cachedFiles {
		return
	}
	select {
	case s.syncLock <- struct{}{}: // keeps the files and the store from being closed
	default:
		return // try again with the next file
	}
	old := s.cached[:len(s.cached)-cachedFiles]
	s.cached = slices.Clone(s.cached[len(old):])
	go func() {
		defer func() { <-s.syncLock }()
		for _, number := range old {
			s.evictFile(number)
		}
	}()
}

// evictFile syncs a finished pack and drops it from the page cache. The caller holds syncLock.
func (s *Store) evictFile(number uint64) {
	s.mu.RLock()
	i := slices.IndexFunc(s.unsynced, func(f *file) bool { return f.number == number })
	var f *file
	if i >= 0 {
		f = s.unsynced[i]
	}
	s.mu.RUnlock()
	if f == nil { // already synced, or removed
		if old, v, err := s.openPack(number); err == nil {
			_ = v.Do(func() error { dropPageCache(old); return nil })
			_ = old.Close()
		}
	} else if !f.syncFailed.Load() && !f.broken {
		if f.writer.SyncData() != nil {
			f.syncFailed.Store(true)
		} else {
			_ = f.on.Do(func() error { dropPageCache(f.writer); return nil })
		}
	}
}

// write appends to the active file. A failed write ends the file. If it has no blocks it is removed
// at once, because a full disk may produce many such files.
func (s *Store) write(a *appender, data []byte) error {
	f := a.active
	n, err := f.writer.WriteAt(data, f.end) // not Write, which may modify data
	f.end += int64(n)
	f.dirty.Store(true)
	f.on.Bytes.Add(int64(n))
	if err == nil && f.end-f.writeback >= writebackBytes {
		f.writeback = f.end
		if _, err = f.writer.SyncTo(f.end); err != nil {
			f.syncFailed.Store(true)
		}
	}
	if err == nil {
		return nil
	}
	f.broken = true
	s.finishFile(a)
	if f.blocks == 0 {
		select {
		case s.syncLock <- struct{}{}:
			s.mu.Lock()
			s.unsynced = slices.DeleteFunc(s.unsynced, func(other *file) bool { return other == f })
			s.mu.Unlock()
			err = errors.Join(err, s.discard(f))
			<-s.syncLock
		default: // a running Sync will close it
		}
	}
	return fmt.Errorf("write pack: %w", err)
}

// discard closes and removes a file without live blocks.
func (s *Store) discard(f *file) error {
	f.on.Bytes.Add(-f.end)
	return errors.Join(f.close(), f.on.FS.Remove(pathOn(f.on, f.number)))
}

// finishFile makes the next block start a new file. The caller holds appendMu.
func (s *Store) finishFile(a *appender) {
	if a.active == nil {
		return
	}
	s.mu.Lock()
	a.active.finished = true
	s.mu.Unlock()
	if a.active.blocks > 0 {
		s.cached = append(s.cached, a.active.number)
	}
	a.active = nil
}

// finishFiles finishes the active files that match.
func (s *Store) finishFiles(match func(*file) bool) {
	s.appendMu.Lock()
	defer s.appendMu.Unlock()
	for i := range s.appenders {
		if a := &s.appenders[i]; a.active != nil && match(a.active) {
			s.finishFile(a)
		}
	}
}

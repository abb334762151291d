package pack

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// suffix ends the names of the files: each is a CAR archive of version 1, which other
// tools read as well. The codecs of its CIDs are "raw", whatever the blocks are.
const suffix = ".car"

// header begins each file. The format wants a root; that is the CID of nothing.
var header = func() []byte {
	const roots = "\xa2\x65roots\x81\xd8\x2a\x45\x00\x01\x55\x00\x00\x67version\x01" // CBOR
	return append([]byte{byte(len(roots))}, roots...)
}()

// writtenBack is how much is written before the disk is told to begin with it, so
// that there is little left to do for a sync.
const writtenBack = 8 << 20

// cachedFiles is how many files, of those written last, the system may keep in memory. What
// is added by the terabyte would take that of everything else, and new memory is dear: on a
// virtual machine it can cost more time than all else that an add does (docs/internals/decisions/block-transfer.md).
const cachedFiles = 2

// file is a pack that is being written, or was and may not be on the disk.
type file struct {
	number uint64
	// to writes, and tells the disk to begin from time to time. That may find an error of
	// the disk, which the system tells once to each who has the file open: so another one
	// syncs it, and hears of every error.
	to, synced vfs.File
	end        int64 // bytes
	told       int64 // of these the disk was told to begin with
	blocks     int   // that were written
	ended      bool  // it gets no more blocks
	named      bool  // its name is on the disk
	broken     bool  // a write failed, and nothing follows it
	// lost says that the disk failed: what the file has may never get there, whatever it
	// says of a later sync.
	lost atomic.Bool
	used bool // the index has, or had, blocks of it
}

func (f *file) close() error { return errors.Join(f.to.Close(), f.synced.Close()) }

// path is where a file is. Its number is chosen by chance, so that no other one has
// had it before, and what an old index says of that is not found in this.
func (s *Store) path(number uint64) string {
	return s.fs.PathJoin(s.dir, fmt.Sprintf("%016x%s", number, suffix))
}

func numberOf(name string) (uint64, bool) {
	if len(name) != 16+len(suffix) || name[16:] != suffix {
		return 0, false
	}
	raw, err := hex.DecodeString(name[:16])
	if err != nil {
		return 0, false
	}
	return binary.BigEndian.Uint64(raw), true
}

// begin makes the file that the next blocks go to. The lock for appending is held.
func (s *Store) begin() error {
	number := rand.Uint64() | 1 // 0 is no file
	to, err := s.fs.OpenReadWrite(s.path(number), vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("make a pack: %w", err)
	}
	synced, err := s.fs.Open(s.path(number))
	if err != nil {
		return errors.Join(fmt.Errorf("open a pack: %w", err), to.Close(), s.fs.Remove(s.path(number)))
	}
	f := &file{number: number, to: to, synced: synced}
	s.mu.Lock()
	s.unsynced = append(s.unsynced, f)
	s.mu.Unlock()
	s.last = f
	return s.write(header)
}

// dropCached has the system forget files that were written a while ago, once they are on the
// disk: what a failed sync leaves is read from the system's memory (see rescue). That goes on
// beside the next writes, which it would hold up for a fifth of the time. The lock for appending
// is held.
func (s *Store) dropCached() {
	if len(s.cached) <= cachedFiles {
		return
	}
	select {
	case s.turn <- struct{}{}: // so nobody else closes files, nor the store
	default:
		return // the next file will do it
	}
	old := s.cached[:len(s.cached)-cachedFiles]
	s.cached = slices.Clone(s.cached[len(old):])
	go func() {
		defer func() { <-s.turn }()
		for _, number := range old {
			forget(s, number)
		}
	}()
}

// forget is dropCached of one file, which gets no more blocks. It is for who has the turn.
func forget(s *Store, number uint64) {
	s.mu.RLock()
	i := slices.IndexFunc(s.unsynced, func(f *file) bool { return f.number == number })
	var f *file
	if i >= 0 {
		f = s.unsynced[i]
	}
	s.mu.RUnlock()
	if f == nil { // it is on the disk, or gone
		if old, err := s.fs.Open(s.path(number)); err == nil {
			dropCached(old)
			_ = old.Close()
		}
	} else if !f.lost.Load() && !f.broken {
		if f.to.SyncData() != nil {
			f.lost.Store(true)
		} else {
			dropCached(f.to)
		}
	}
}

// write appends to the last file. After half a write nothing more may follow. A file
// without a block goes at once: on a full disk there may be many.
func (s *Store) write(data []byte) error {
	f := s.last
	n, err := f.to.WriteAt(data, f.end) // Write may change the data
	f.end += int64(n)
	s.bytes.Add(int64(n))
	if err == nil && f.end-f.told >= writtenBack {
		f.told = f.end
		if _, err = f.to.SyncTo(f.end); err != nil {
			f.lost.Store(true)
		}
	}
	if err == nil {
		return nil
	}
	f.broken = true
	s.finish()
	if f.blocks == 0 {
		select {
		case s.turn <- struct{}{}:
			s.mu.Lock()
			s.unsynced = slices.DeleteFunc(s.unsynced, func(other *file) bool { return other == f })
			s.mu.Unlock()
			err = errors.Join(err, s.discard(f))
			<-s.turn
		default: // who syncs has it, and closes it
		}
	}
	return fmt.Errorf("write to a pack: %w", err)
}

// discard removes a file that nothing needs.
func (s *Store) discard(f *file) error {
	s.bytes.Add(-f.end)
	return errors.Join(f.close(), s.fs.Remove(s.path(f.number)))
}

// finish has the next block begin a new file. The lock for appending is held.
func (s *Store) finish() {
	if s.last == nil {
		return
	}
	s.mu.Lock()
	s.last.ended = true
	s.mu.Unlock()
	s.last = nil
}

// append writes a block to the end of the last file. It is there from then on, unless
// another place is to stay: still, if not nil, says whether it may move. Both are done
// before anybody can end the file, and find nothing in it that is of use.
func (s *Store) append(c Change, still func() (bool, error)) error {
	name, ok := CidOf(c.Key)
	if !ok {
		return fmt.Errorf("%s is no key of a block", c.Key)
	}
	s.appending.Lock()
	defer s.appending.Unlock()
	if s.closed {
		return errClosed
	}
	if s.last != nil && s.last.end >= s.fileBytes {
		s.finish()
	}
	if s.last == nil {
		if err := s.begin(); err != nil {
			return err
		}
	}
	f := s.last
	if err := s.write(append(binary.AppendUvarint(nil, uint64(name.ByteLen()+len(c.Data))), name.Bytes()...)); err != nil {
		return err
	}
	at := place{f.number, f.end, len(c.Data)}
	if err := s.write(c.Data); err != nil {
		return err
	}
	if f.blocks++; f.blocks == 1 { // a file without any goes at once, see write
		s.cached = append(s.cached, f.number)
		s.dropCached()
	}
	s.placing.Lock()
	defer s.placing.Unlock()
	if still != nil {
		if may, err := still(); !may || err != nil {
			return err
		}
	}
	s.mu.Lock()
	s.waiting[c.Key] = at
	s.mu.Unlock()
	s.Loose.begin() // afterwards, or a Sync in between could miss it and end the time
	return nil
}

package pack

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/storage/writescope"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

const (
	// maxAppenders is how many packs are written at once. Each adds a file to a sync.
	maxAppenders = 16
	// A writer reserves an appender once it has written 1/reserveShare of a pack, until its scope ends or it
	// pauses for reserveTimeout. Smaller writes share one, so that they also share a sync.
	reserveShare   = 64
	reserveTimeout = 10 * time.Second
	// Blocks below copyBytes are copied to a buffer, and written together up to bufferBytes.
	copyBytes, bufferBytes = 64 << 10, 256 << 10
)

// appender writes to one pack at a time. Concurrent writers use different ones, so that the blocks of a
// file are adjacent. Its fields are guarded by Store.appendMu.
type appender struct {
	active *file // nil if the next block starts a file
	owner  *writescope.Scope
	usedAt time.Time
}

// write is a block to append.
type write struct {
	Change
	from    location // unless zero, the write takes effect only if the block is still there
	at      location // set by writeSections
	corrupt bool     // it is the copy of a block that does not match its hash
}

// appenderFor returns the writer's own appender, or else the first that is not reserved, or else the last.
// On a nearly full disk only the first is used, so that at most one pack grows into the space kept free.
func (s *Store) appenderFor(writer *writescope.Scope) *appender {
	var free, last *appender
	for i := range s.appenders {
		a := &s.appenders[i]
		if i > 0 && a.active != nil && a.active.on.NearlyFull() {
			continue
		}
		if writer != nil && a.owner == writer && writer.Written() > 0 {
			return a
		}
		if last = a; free == nil && (a.owner.Written() < s.fileBytes/reserveShare || time.Since(a.usedAt) > reserveTimeout) {
			free = a
		}
	}
	if free == nil {
		return last
	}
	free.owner = writer
	return free
}

// appenderBeside returns an appender for blocks that move out of a pack, or nil, and that pack's disk, or nil if any
// will do. Blocks stay on their disk while it has room, because another may be an old copy that is swapped back later.
func (s *Store) appenderBeside(from location, writer *writescope.Scope) (unused *appender, on *diskset.Volume) {
	if from == (location{}) || s.disks.Len() < 2 {
		return nil, nil
	}
	if on = s.volumeOf(from.file); on == nil || !on.Accepts() || on.NearlyFull() {
		return nil, nil
	}
	for i := range s.appenders {
		switch a := &s.appenders[i]; {
		case a.active != nil && a.active.on == on && a.owner == writer:
			return a, on
		case a.active == nil:
			unused = a
		}
	}
	if unused != nil {
		unused.owner = writer
	}
	return unused, on
}

// append writes blocks in order and makes that their location. Both happen under appendMu, so compaction
// cannot finish the file in between and find it unused. If a disk fails or is full, the rest go to another.
func (s *Store) append(ctx context.Context, blocks []write) error {
	if len(blocks) == 0 {
		return nil
	}
	s.appendMu.Lock()
	defer s.appendMu.Unlock()
	if s.closed {
		return errClosed
	}
	writer := writescope.From(ctx)
	a, preferred := s.appenderBeside(blocks[0].from, writer)
	if a == nil {
		a = s.appenderFor(writer)
	}
	defer func() { a.usedAt = time.Now() }()
	for failures := 0; len(blocks) > 0; {
		var done []write
		v, err := s.ensureActive(a, preferred)
		if err == nil {
			done, err = s.writeSections(a, blocks)
		}
		if err == nil {
			err = s.addPending(a.active, done)
		}
		if err == nil {
			writer.Add(a.active.end - done[0].at.offset)
			blocks = blocks[len(done):]
		} else if failures++; v == nil || v.Accepts() || failures > s.disks.Len()+1 {
			return err
		}
	}
	return nil
}

// ensureActive starts a file unless the active one can take a block. It returns that file's volume,
// also with an error, or nil if no disk accepts packs. preferred may be nil. The caller holds appendMu.
func (s *Store) ensureActive(a *appender, preferred *diskset.Volume) (*diskset.Volume, error) {
	if preferred != nil && !preferred.Accepts() {
		preferred = nil
	}
	if f := a.active; f != nil && f.end < s.fileBytes && f.on.Accepts() && (preferred == nil || f.on == preferred) {
		return f.on, nil
	}
	s.finishFile(a)
	if preferred != nil {
		return preferred, s.createFile(a, preferred)
	}
	v, err := s.disks.Pick()
	if err != nil {
		return nil, err
	}
	return v, s.createFile(a, v)
}

// writeSections writes one or more of the first blocks to the active file, and returns them.
func (s *Store) writeSections(a *appender, blocks []write) ([]write, error) {
	f, buffer, n := a.active, s.buffer[:0], 0
	s.buffer = nil // after an error, an abandoned call may still use it
	var large []byte
	for ; n == 0 || n < len(blocks) && large == nil && len(buffer) < bufferBytes && f.end+int64(len(buffer)) < s.fileBytes; n++ {
		b := &blocks[n]
		name, ok := CidOf(b.Key)
		if !ok {
			return nil, fmt.Errorf("%s is not a block key", b.Key)
		}
		buffer = append(binary.AppendUvarint(buffer, uint64(name.ByteLen()+len(b.Data))), name.KeyString()...)
		b.at = location{f.number, f.end + int64(len(buffer)), len(b.Data), kindOf(b.Data)}
		if len(b.Data) < copyBytes {
			buffer = append(buffer, b.Data...)
		} else {
			large = b.Data
		}
	}
	err := s.write(a, buffer)
	if err == nil && large != nil {
		err = s.write(a, large)
	}
	if err != nil {
		return nil, err
	}
	if f.blocks == 0 { // not before the first block, because write needs syncLock to remove a failed file
		s.evictOldFiles()
	}
	s.buffer, f.blocks = buffer, f.blocks+n
	return blocks[:n], nil
}

// addPending makes written blocks readable.
func (s *Store) addPending(f *file, blocks []write) error {
	s.locationMu.Lock()
	defer s.locationMu.Unlock()
	if err := f.on.Err(); err != nil { // dropFenced may have run already
		return err
	}
	defer s.SyncTimer.start() // last, or a concurrent Sync could reset the timer without syncing these blocks
	for _, b := range blocks {
		if b.from != (location{}) {
			if still, err := s.isAt(b.Key, b.from); err != nil {
				return err
			} else if !still {
				continue
			}
		}
		s.mu.Lock()
		s.pending[b.Key] = b.at
		s.mu.Unlock()
		if b.corrupt {
			f.corrupt = append(f.corrupt, write{Change: Change{Key: b.Key}, at: b.at})
		}
	}
	return nil
}

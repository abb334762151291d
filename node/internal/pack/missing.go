package pack

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"
)

// Missing is the set of files that may have lacked indexed blocks at one moment: those
// that are absent, truncated, or have no recorded length. It is immutable.
type Missing struct {
	Losses uint64 // diskset.Set.Losses before that moment
	ID     string // equal for two sets with the same absent and truncated files

	store *Store
	files map[uint64]int64 // their actual lengths
}

// FindMissing returns the packs that are known to be missing, such as those of a fenced disk. It reads only
// the catalog, and does not block writers.
func (s *Store) FindMissing() (*Missing, error) {
	m := &Missing{Losses: s.disks.Losses(), store: s, files: map[uint64]int64{}}
	s.dropFenced()
	var failed error
	hash := sha256.New()
	err := s.eachFile(filePrefix, func(number uint64, value []byte) {
		size, length := s.sizeOfFile(number), decodeLength(value)
		if size == asRecorded || length != unknown && size >= length || failed != nil {
			return
		}
		var listed bool
		if listed, failed = s.hasKey(fileKey(number)); !listed { // compaction has removed it meanwhile
			return
		}
		if m.files[number] = size; size == absent || length != unknown {
			hash.Write(binary.AppendVarint(fileKey(number), size))
		}
	})
	m.ID = hex.EncodeToString(hash.Sum(nil)[:16])
	return m, errors.Join(err, failed)
}

// sizeOfFile returns the size of a sealed pack, asRecorded for an open one, or absent.
func (s *Store) sizeOfFile(number uint64) int64 {
	if !s.exists(number) {
		return absent
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if f, sealed := s.sealed[number]; sealed {
		return f.size
	}
	return asRecorded
}

// TakeDropped returns the unsynced blocks that were lost with their disk since its last call.
func (s *Store) TakeDropped() (blocks []ds.Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	blocks, s.dropped = s.dropped, nil
	return blocks
}

// InMissingPack is IsLost, but is also true for a block beyond the end of a truncated file.
func (s *Store) InMissingPack(key ds.Key) (bool, error) {
	if at, err := s.findIndexed(key); err == nil {
		return s.truncated(at), nil
	}
	return s.IsLost(key)
}

// Len returns the number of files.
func (m *Missing) Len() int { return len(m.files) }

// Blocks returns up to limit blocks that were lost with absent or truncated packs. It scans
// the index only if there may be such packs, and only until it has that many.
func (m *Missing) Blocks(ctx context.Context, limit int) (blocks []ds.Key, err error) {
	if len(m.files) == 0 {
		return nil, nil
	}
	err = m.store.scanIndex(ctx, func(key ds.Key, at location) bool {
		if length, suspect := m.files[at.file]; suspect && at.end() > length {
			blocks = append(blocks, key)
		}
		return len(blocks) < limit && ctx.Err() == nil
	})
	return blocks, errors.Join(err, ctx.Err())
}

// Forget stops reporting these packs as missing. Call it once the pins that need their blocks are known. They
// are not reported again, even after a restart, unless the files are restored and lost again. It does
// nothing if more was lost since FindMissing.
func (m *Missing) Forget() (err error) {
	s := m.store
	s.catalogMu.Lock()
	defer s.catalogMu.Unlock()
	batch := s.index.NewBatch()
	defer batch.Close()
	for number, length := range m.files {
		switch {
		case s.sizeOfFile(number) != length: // it has returned
		case length == absent:
			recorded, _, failed := s.readKey(fileKey(number)) // noted so that a pack that returns needs no scan
			err = errors.Join(err, failed, s.noteSeen(batch, number, decodeLength(recorded)),
				batch.Delete(fileKey(number), nil), batch.Set([]byte(forgottenKey), []byte(searchDue), nil))
		default:
			err = errors.Join(err, batch.Set(fileKey(number), encodeLength(length), nil))
		}
	}
	if s.disks.Losses() != m.Losses {
		return nil
	}
	if err = errors.Join(err, batch.Commit(pebble.NoSync)); err != nil {
		return fmt.Errorf("record missing or truncated packs in the index: %w", err)
	}
	return nil
}

// AnyForgotten reports whether the index may have blocks in absent packs that FindMissing no longer returns.
func (s *Store) AnyForgotten() bool {
	found, err := s.hasKey([]byte(forgottenKey))
	return found || err != nil
}

// clearForgotten resets AnyForgotten after a scan that saw no lost block, unless more was lost since it began.
func (s *Store) clearForgotten(seen lossState) error {
	s.catalogMu.Lock()
	defer s.catalogMu.Unlock()
	if seen.losses != s.disks.Losses() {
		return nil
	}
	return s.index.Delete([]byte(forgottenKey), pebble.NoSync)
}

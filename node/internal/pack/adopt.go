package pack

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// seenPrefix starts the keys of the packs that may have blocks which the index has never had: those that the
// catalog lacked, and those that were longer than it said. A crash leaves such packs, and so does an older
// copy of the database. The value is the length up to which the index knows the pack.
const seenPrefix = IndexPrefix + "["

func seenKey(number uint64) []byte { return binary.BigEndian.AppendUint64([]byte(seenPrefix), number) }

// noteSeen adds to batch that the index knows only length bytes of a pack, unless a length is noted already.
func (s *Store) noteSeen(batch *pebble.Batch, number uint64, length int64) error {
	if noted, err := s.hasKey(seenKey(number)); noted || err != nil {
		return err
	}
	return batch.Set(seenKey(number), encodeLength(length), nil)
}

// adoptUnseen indexes the unknown blocks of a volume's packs. The caller holds compactLock.
func (s *Store) adoptUnseen(ctx context.Context, v *diskset.Volume) error {
	var packs []listedFile
	err := s.eachFile(seenPrefix, func(number uint64, value []byte) {
		if s.volumeOf(number) == v {
			packs = append(packs, listedFile{number, decodeLength(value)})
		}
	})
	for i := 0; i < len(packs) && err == nil; i++ {
		number, seen := packs[i].number, packs[i].size
		if seen != unknown && seen < s.sizeOfFile(number) {
			err = s.adopt(ctx, v, number, seen)
		}
		if errors.Is(err, errScanFailed) && !v.Fenced() { // a bad sector must not stop the compaction of other packs
			err = s.keepUnparsed(number)
		}
		if err = cmp.Or(err, v.Err()); err == nil {
			err = s.index.Delete(seenKey(number), pebble.NoSync)
		}
	}
	return err
}

// adopt indexes the intact blocks beyond an offset of a pack, unless the index has an intact copy. The
// pack may end within a block, or have holes, as after a power cut.
func (s *Store) adopt(ctx context.Context, v *diskset.Volume, number uint64, seen int64) error {
	if err := s.syncSealed(v, number); err != nil {
		return fmt.Errorf("%w: %w", errScanFailed, err)
	}
	found := false
	_, err := s.scanFile(number, func(key ds.Key, at location) error {
		if at.end() <= seen || ctx.Err() != nil {
			return context.Cause(ctx)
		}
		was, err := s.find(key)
		if err == nil && (was.samePlace(at) || s.isIntact(key, was)) || err != nil && !errors.Is(err, ds.ErrNotFound) {
			return err
		}
		data, err := s.read(at)
		if err != nil {
			return fmt.Errorf("%w: %w", errScanFailed, err)
		}
		if name, ok := CidOf(key); !ok || !hashesTo(data, name) {
			return nil
		}
		at.kind, found = kindOf(data), true
		return s.replaceEntry(key, was, at)
	})
	if found {
		s.disks.NoteReturnedBlocks()
	}
	return err
}

// syncSealed makes a pack durable. A process that was killed leaves its last blocks in the page cache.
func (s *Store) syncSealed(v *diskset.Volume, number uint64) error {
	file, _, err := s.openPack(number)
	if err != nil {
		return err
	}
	defer file.Close()
	if !v.Writable() && v.Ready() {
		return nil
	}
	return cmp.Or(file.SyncData(), atomicfile.SyncDir(v.FS, v.Dir))
}

// replaceEntry indexes a block at a location, unless it has left was, which is zero for an absent block.
func (s *Store) replaceEntry(key ds.Key, was, at location) error {
	s.locationMu.Lock()
	defer s.locationMu.Unlock()
	now, err := s.find(key)
	if err != nil && !errors.Is(err, ds.ErrNotFound) {
		return err
	}
	if !now.samePlace(was) {
		return nil
	}
	return s.index.Set(indexKey(key), at.encode(), pebble.NoSync)
}

// keepUnparsed lists a pack under unparsedPrefix.
func (s *Store) keepUnparsed(number uint64) error {
	s.mu.Lock()
	s.unparsed[number] = true
	s.mu.Unlock()
	return s.index.Set(unparsedKey(number), nil, pebble.NoSync)
}

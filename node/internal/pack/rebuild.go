package pack

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/datastore/dshelp"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipld/go-car/v2"

	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// unparsedPrefix starts the keys that list the files that could not be read to the end when the
// index was rebuilt. They may hold blocks that are not indexed, so they stay until a later scan succeeds.
const unparsedPrefix = IndexPrefix + "!"

func unparsedKey(number uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte(unparsedPrefix), number)
}

// diskPrefix starts the keys that list the disks whose packs are indexed, by ID. A disk that was absent
// when the index was rebuilt has none, so its packs are indexed on its return and not taken for garbage.
const diskPrefix = IndexPrefix + "="

// rebuildIndex indexes the blocks of the repository's own packs after the database, or part of it, was
// lost, and has attach do the same for the other disks. Deleted blocks reappear as garbage.
func (s *Store) rebuildIndex(own []uint64) error {
	if err := s.index.DeleteRange([]byte(diskPrefix), []byte(IndexPrefix+">"), pebble.NoSync); err != nil {
		return fmt.Errorf("write pack index: %w", err)
	}
	return s.indexFiles(s.disks.Own(), own, []byte(IndexPrefix))
}

// indexFiles indexes packs of a volume, and then durably writes the key done.
func (s *Store) indexFiles(v *diskset.Volume, numbers []uint64, done []byte) error {
	for _, number := range numbers {
		// A bad sector must not cost the whole disk. The pack is listed as unparsed, and Evacuate reads it again.
		if err := s.indexFile(v, number); err != nil && !errors.Is(err, errScanFailed) {
			return fmt.Errorf("rebuild the index of pack %s: %w", pathOn(v, number), err)
		}
	}
	if err := s.index.Set(done, nil, pebble.Sync); err != nil {
		return fmt.Errorf("write pack index: %w", err)
	}
	return s.loadUnparsed()
}

// indexFile indexes the blocks of a pack that have no intact copy. After errScanFailed, it has indexed
// those that it found.
func (s *Store) indexFile(v *diskset.Volume, number uint64) error {
	batch := s.index.NewBatch()
	defer batch.Close()
	ended, failed := s.scanFile(number, func(key ds.Key, at location) error {
		if known, err := s.findIndexed(key); err == nil && s.isIntact(key, known) {
			return nil
		} else if err != nil && !errors.Is(err, ds.ErrNotFound) {
			return err
		}
		return batch.Set(indexKey(key), at.encode(), nil)
	})
	if err := v.Err(); err != nil || failed != nil && !errors.Is(failed, errScanFailed) {
		return cmp.Or(err, failed)
	}
	err := batch.Delete(unparsedKey(number), nil)
	if !ended {
		err = batch.Set(unparsedKey(number), nil, nil)
	}
	if err = errors.Join(err, batch.Delete(seenKey(number), nil), batch.Commit(pebble.NoSync)); err != nil {
		return err
	}
	if ended {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.unparsed, number)
	}
	return failed
}

// isIntact reports whether the copy of a block at the given location can be read and matches its hash.
func (s *Store) isIntact(key ds.Key, at location) bool {
	data, err := s.read(at)
	return err == nil && Verify(key, data) == nil
}

var errScanFailed = errors.New("its blocks cannot all be listed")

// watchedReader remembers a failed read, which the CAR reader does not tell from invalid content.
type watchedReader struct {
	file io.ReaderAt
	err  error
}

func (r *watchedReader) ReadAt(data []byte, at int64) (int, error) {
	n, err := r.file.ReadAt(data, at)
	if err != nil && !errors.Is(err, io.EOF) {
		r.err = fmt.Errorf("%w: %w", errScanFailed, err)
	}
	return n, err
}

// parseFile calls yield with the location of each block in a file, without reading the data, and
// reports whether it reached the end. A failed read is errScanFailed.
func (s *Store) parseFile(number uint64, yield func(ds.Key, location) error) (ended bool, err error) {
	s.mu.RLock()
	size := s.sealed[number].size
	s.mu.RUnlock()
	file, _, err := s.openPack(number)
	if err != nil {
		return false, err
	}
	defer file.Close()
	reader := &watchedReader{file: file}
	blocks, err := car.NewBlockReader(io.NewSectionReader(reader, 0, size), car.MaxAllowedSectionSize(math.MaxInt64))
	if err != nil {
		return false, reader.err
	}
	for end := int64(len(header)); ; {
		block, err := blocks.SkipNext()
		if err != nil {
			return end == size, reader.err
		}
		before := len(binary.AppendUvarint(nil, uint64(block.ByteLen())+block.Size)) + block.ByteLen()
		at := location{number, int64(block.SourceOffset) + int64(before), int(block.Size), kindUnknown}
		if err := yield(blockstore.BlockPrefix.Child(dshelp.MultihashToDsKey(block.Hash())), at); err != nil {
			return false, err
		}
		end = at.offset + int64(at.size)
	}
}

func (s *Store) loadUnparsed() error {
	iter, err := s.index.NewIter(&pebble.IterOptions{LowerBound: []byte(unparsedPrefix), UpperBound: []byte(IndexPrefix + "/")})
	if err != nil {
		return fmt.Errorf("read pack index: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for ok := iter.First(); ok; ok = iter.Next() {
		if number := iter.Key()[len(unparsedPrefix):]; len(number) == 8 {
			s.unparsed[binary.BigEndian.Uint64(number)] = true
		}
	}
	return iter.Close()
}

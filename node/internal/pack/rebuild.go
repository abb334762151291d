package pack

import (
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
// index was rebuilt. They may hold blocks that are not indexed, so they are never removed.
const unparsedPrefix = IndexPrefix + "!"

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
		if err := s.indexFile(v, number); err != nil {
			return fmt.Errorf("rebuild the index of pack %s: %w", pathOn(v, number), err)
		}
	}
	if err := s.index.Set(done, nil, pebble.Sync); err != nil {
		return fmt.Errorf("write pack index: %w", err)
	}
	return s.loadUnparsed()
}

func (s *Store) indexFile(v *diskset.Volume, number uint64) error {
	batch := s.index.NewBatch()
	defer batch.Close()
	ended, err := s.scanFile(number, func(key ds.Key, at location) error {
		if known, err := s.findIndexed(key); err == nil && s.isIntact(key, known) {
			return nil
		} else if err != nil && !errors.Is(err, ds.ErrNotFound) {
			return err
		}
		return batch.Set(indexKey(key), at.encode(), nil)
	})
	if err = errors.Join(err, v.Err()); err != nil {
		return err
	}
	if !ended {
		if err := batch.Set(binary.BigEndian.AppendUint64([]byte(unparsedPrefix), number), nil, nil); err != nil {
			return err
		}
	}
	return batch.Commit(pebble.NoSync)
}

// isIntact reports whether the copy of a block at the given location can be read and matches its hash.
func (s *Store) isIntact(key ds.Key, at location) bool {
	data, err := s.read(at)
	return err == nil && Verify(key, data) == nil
}

// scanFile calls yield with the location of each block in a file, without reading the data, and
// reports whether it reached the end.
func (s *Store) scanFile(number uint64, yield func(ds.Key, location) error) (ended bool, err error) {
	s.mu.RLock()
	size := s.sealed[number].size
	s.mu.RUnlock()
	file, _, err := s.openPack(number)
	if err != nil {
		return false, err
	}
	defer file.Close()
	blocks, err := car.NewBlockReader(io.NewSectionReader(file, 0, size), car.MaxAllowedSectionSize(math.MaxInt64))
	if err != nil {
		return false, nil
	}
	for end := int64(len(header)); ; {
		block, err := blocks.SkipNext()
		if err != nil {
			return end == size, nil
		}
		before := len(binary.AppendUvarint(nil, uint64(block.ByteLen())+block.Size)) + block.ByteLen()
		at := location{number, int64(block.SourceOffset) + int64(before), int(block.Size)}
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

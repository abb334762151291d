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
)

// unparsedPrefix starts the keys that list the files that could not be read to the end when the
// index was rebuilt. They may hold blocks that are not indexed, so they are never removed.
const keptPrefix = IndexPrefix + "!"

type rebuilding struct{ *Store }

// rebuildIndex indexes the blocks of all packs after the database, or part of it, was lost. Deleted
// blocks reappear as garbage. The store must not be in use yet.
func (s rebuilding) all() error {
	for number := range s.whole {
		if err := s.reread(number); err != nil {
			return fmt.Errorf("index %s: %w", s.path(number), err)
		}
	}
	if err := s.index.Set([]byte(IndexPrefix), nil, pebble.Sync); err != nil {
		return fmt.Errorf("write pack index: %w", err)
	}
	return s.readKept()
}

func (s rebuilding) reread(number uint64) error {
	batch := s.index.NewBatch()
	defer batch.Close()
	ended, err := s.eachBlock(number, func(key ds.Key, at place) error {
		if known, err := s.indexed(key); err == nil && s.isWhole(key, known) {
			return nil
		} else if err != nil && !errors.Is(err, ds.ErrNotFound) {
			return err
		}
		return batch.Set(indexKey(key), at.encode(), nil)
	})
	if err != nil {
		return err
	}
	if !ended {
		if err := batch.Set(binary.BigEndian.AppendUint64([]byte(keptPrefix), number), nil, nil); err != nil {
			return err
		}
	}
	return batch.Commit(pebble.NoSync)
}

// isIntact reports whether a block verifies. One of two copies may be corrupt.
func (s rebuilding) isWhole(key ds.Key, at place) bool {
	data, err := s.read(at)
	return err == nil && Compare(key, data) == nil
}

// scanFile calls yield with the location of each block in a file, without reading the data, and
// reports whether it reached the end.
func (s rebuilding) eachBlock(number uint64, tell func(ds.Key, place) error) (ended bool, err error) {
	file, err := s.fs.Open(s.path(number))
	if err != nil {
		return false, err
	}
	defer file.Close()
	blocks, err := car.NewBlockReader(io.NewSectionReader(file, 0, s.whole[number]), car.MaxAllowedSectionSize(math.MaxInt64))
	if err != nil {
		return false, nil
	}
	for end := int64(len(header)); ; {
		block, err := blocks.SkipNext()
		if err != nil {
			return end == s.whole[number], nil
		}
		before := len(binary.AppendUvarint(nil, uint64(block.ByteLen())+block.Size)) + block.ByteLen()
		at := place{number, int64(block.SourceOffset) + int64(before), int(block.Size)}
		if err := tell(blockstore.BlockPrefix.Child(dshelp.MultihashToDsKey(block.Hash())), at); err != nil {
			return false, err
		}
		end = at.offset + int64(at.size)
	}
}

// loadUnparsed loads the files listed under unparsedPrefix.
func (s rebuilding) readKept() error {
	iter, err := s.index.NewIter(&pebble.IterOptions{LowerBound: []byte(keptPrefix), UpperBound: []byte(IndexPrefix + "/")})
	if err != nil {
		return fmt.Errorf("read pack index: %w", err)
	}
	for ok := iter.First(); ok; ok = iter.Next() {
		if number := iter.Key()[len(keptPrefix):]; len(number) == 8 {
			s.kept[binary.BigEndian.Uint64(number)] = true
		}
	}
	return iter.Close()
}

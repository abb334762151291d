package pack

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// The catalog is the database's list of packs. With it, the store opens without looking at the files.
const (
	// filePrefix starts the keys that list the files the index may refer to. The value is the length
	// that the index needs, or empty if that is unknown. This detects a missing or truncated file without
	// a scan of the index. Older releases ignore these keys, which sort after all that they read.
	filePrefix = IndexPrefix + ":"
	// placePrefix starts the keys that say where each of these files was last seen: its size or asRecorded,
	// then the ID of its disk. Earlier releases neither write nor delete them.
	placePrefix = IndexPrefix + "@"
	// forgottenKey exists while the index may refer to absent files that the catalog no longer lists. Its value
	// is the state of FindOnlyCopiesOnce, which earlier releases ignore.
	forgottenKey = IndexPrefix + "?"
)

// Values of forgottenKey.
const searchDue, searchBegun, searchDone = "", "begun", "done"

// Special values of a pack's length or size.
const (
	absent     = -1 // the file does not exist
	asRecorded = -2 // the file has at least the length under filePrefix
	unknown    = -3
)

func fileKey(number uint64) []byte { return binary.BigEndian.AppendUint64([]byte(filePrefix), number) }

func placeKey(number uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte(placePrefix), number)
}

func encodeLength(length int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(length)) }

func decodeLength(value []byte) int64 {
	if len(value) != 8 {
		return unknown
	}
	return int64(binary.BigEndian.Uint64(value))
}

func encodePlace(v *diskset.Volume, size int64) []byte {
	return append(binary.AppendVarint(nil, size), v.ID...)
}

// recordFile adds to batch that the index needs length bytes of a file that is being written.
func recordFile(batch *pebble.Batch, f *file, length int64) error {
	err := batch.Set(fileKey(f.number), encodeLength(length), nil)
	if err == nil && !f.indexed {
		err = batch.Set(placeKey(f.number), encodePlace(f.on, asRecorded), nil)
	}
	return err
}

// recordSize updates the catalog for a file that was found on a disk with the given size, or absent from it.
// The caller holds catalogMu.
func (s *Store) recordSize(v *diskset.Volume, number uint64, size int64) error {
	value, listed, err := s.readKey(fileKey(number))
	if err != nil {
		return err
	}
	place, _, err := s.readKey(placeKey(number))
	if err != nil {
		return err
	}
	batch := s.index.NewBatch()
	defer batch.Close()
	if length := decodeLength(value); !listed {
		// Only a scan of the index can tell whether it is long enough.
		err = errors.Join(batch.Set(fileKey(number), nil, nil), s.noteSeen(batch, number, 0))
		if s.AnyForgotten() { // it may have copies of their blocks
			err = errors.Join(err, batch.Set([]byte(forgottenKey), []byte(searchDue), nil))
		}
	} else if length != unknown && size >= length {
		if size > length { // it may have been restored
			err = errors.Join(batch.Set(fileKey(number), encodeLength(size), nil), s.noteSeen(batch, number, length))
		}
		size = asRecorded
	}
	if now := encodePlace(v, size); !bytes.Equal(place, now) {
		err = errors.Join(err, batch.Set(placeKey(number), now, nil))
	}
	if err = errors.Join(err, batch.Commit(pebble.NoSync)); err != nil {
		return fmt.Errorf("add a pack to the index: %w", err)
	}
	return nil
}

// listedFile is a pack and its presumed size.
type listedFile struct {
	number uint64
	size   int64
}

// catalog is the content of the catalog at one moment.
type catalog struct {
	byDisk   map[string][]listedFile // by the disk's ID
	unplaced map[uint64]int64        // the lengths of the packs whose disk or size is unknown
	stale    []uint64                // removed packs that still have a place
	unbuilt  bool                    // the index is new, or must be rebuilt
}

// withPrefix returns the bounds of the keys that start with prefix and end with a pack's number.
func withPrefix(prefix string) *pebble.IterOptions {
	return &pebble.IterOptions{LowerBound: []byte(prefix), UpperBound: []byte(prefix + strings.Repeat("\xff", 9))}
}

// eachFile calls visit with the number and value of each key under filePrefix, placePrefix or seenPrefix, in order.
func (s *Store) eachFile(prefix string, visit func(number uint64, value []byte)) error {
	iter, err := s.index.NewIter(withPrefix(prefix))
	if err == nil {
		for ok := iter.First(); ok; ok = iter.Next() {
			if key := iter.Key()[len(prefix):]; len(key) == 8 {
				visit(binary.BigEndian.Uint64(key), iter.Value())
			}
		}
		err = iter.Close()
	}
	if err != nil {
		return fmt.Errorf("list packs in the index: %w", err)
	}
	return nil
}

// readCatalog joins the keys under filePrefix and placePrefix.
func (s *Store) readCatalog() (*catalog, error) {
	var files []listedFile
	err := s.eachFile(filePrefix, func(number uint64, value []byte) { files = append(files, listedFile{number, decodeLength(value)}) })
	if err != nil {
		return nil, err
	}
	built, err := s.hasKey([]byte(IndexPrefix))
	if err != nil {
		return nil, err
	}
	c := &catalog{byDisk: map[string][]listedFile{}, unplaced: map[uint64]int64{}, unbuilt: !built}
	err = s.eachFile(placePrefix, func(number uint64, place []byte) {
		for ; len(files) > 0 && files[0].number < number; files = files[1:] {
			c.unplaced[files[0].number] = files[0].size
		}
		if len(files) == 0 || files[0].number != number {
			c.stale = append(c.stale, number)
			return
		}
		size, n := binary.Varint(place)
		if size == asRecorded {
			size = files[0].size
		}
		if n <= 0 || size == unknown {
			c.unplaced[number] = files[0].size
		} else if disk := string(place[n:]); size != absent {
			c.byDisk[disk] = append(c.byDisk[disk], listedFile{number, size})
		}
		files = files[1:]
	})
	for _, f := range files {
		c.unplaced[f.number] = f.size
	}
	return c, err
}

// dropStalePlaces deletes the places of removed packs. No pack may have been written since c was read.
func (s *Store) dropStalePlaces(c *catalog) error {
	for _, number := range c.stale {
		if err := s.index.Delete(placeKey(number), pebble.NoSync); err != nil {
			return fmt.Errorf("write pack index: %w", err)
		}
	}
	return nil
}

func (s *Store) readKey(key []byte) (value []byte, found bool, _ error) {
	value, closer, err := s.index.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("read pack index: %w", err)
	}
	return bytes.Clone(value), true, closer.Close()
}

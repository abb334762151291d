package pack

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"
)

// filePrefix begins the keys that name the files which the index may refer to. The value is how
// many bytes of the file the index needs; it is empty if an earlier version wrote it. So a
// missing or truncated file is noticed without a scan of the index. Versions that do not know
// these keys do not see them: they sort after all keys that those read.
const filePrefix = IndexPrefix + ":"

func fileKey(number uint64) []byte { return binary.BigEndian.AppendUint64([]byte(filePrefix), number) }

func encodeLength(length int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(length)) }

// absent stands for the length of a file that does not exist.
const absent = -1

// Missing are the files that may have lacked indexed blocks when the store was opened: absent
// ones, truncated ones, and those without a recorded length.
type Missing struct {
	index *pebble.DB
	mu    sync.Mutex
	files map[uint64]int64 // their lengths, until Forget
}

// findMissing compares the files on the disk with their keys, and adds a key for each file that
// has none: an earlier version wrote it, or it was absent before.
func findMissing(index *pebble.DB, there map[uint64]int64) (*Missing, error) {
	m := &Missing{index: index, files: maps.Clone(there)}
	iter, err := index.NewIter(&pebble.IterOptions{LowerBound: []byte(filePrefix), UpperBound: []byte(IndexPrefix + ";")})
	if err != nil {
		return nil, fmt.Errorf("list the packs of the index: %w", err)
	}
	unknown, longer := maps.Clone(there), map[uint64]int64{}
	for ok := iter.First(); ok; ok = iter.Next() {
		key, value := iter.Key()[len(filePrefix):], iter.Value()
		if len(key) != 8 {
			continue
		}
		number := binary.BigEndian.Uint64(key)
		delete(unknown, number)
		length, exists := there[number]
		switch {
		case !exists:
			m.files[number] = absent
		case len(value) == 8 && uint64(length) >= binary.BigEndian.Uint64(value):
			delete(m.files, number)
			if uint64(length) > binary.BigEndian.Uint64(value) { // it may have been restored
				longer[number] = length
			}
		}
	}
	if err := iter.Close(); err != nil {
		return nil, fmt.Errorf("list the packs of the index: %w", err)
	}
	if len(unknown)+len(longer) == 0 {
		return m, nil
	}
	batch := index.NewBatch()
	defer batch.Close()
	for number := range unknown {
		err = errors.Join(err, batch.Set(fileKey(number), nil, nil))
	}
	for number, length := range longer {
		err = errors.Join(err, batch.Set(fileKey(number), encodeLength(length), nil))
	}
	if err = errors.Join(err, batch.Commit(pebble.NoSync)); err != nil {
		return nil, fmt.Errorf("enter packs into the index: %w", err)
	}
	return m, nil
}

// Blocks returns the indexed blocks that these files lack, most blocks at most, until Forget. It
// scans the index only if there are such files.
func (m *Missing) Blocks(ctx context.Context, most int) (blocks []ds.Key, err error) {
	m.mu.Lock()
	lengths := maps.Clone(m.files)
	m.mu.Unlock()
	if len(lengths) == 0 {
		return nil, nil
	}
	err = eachPlace(ctx, m.index, func(key ds.Key, at place) bool {
		if length, suspect := lengths[at.file]; suspect && at.end() > length {
			blocks = append(blocks, key)
		}
		return len(blocks) < most
	})
	return blocks, err
}

// Forget is called once the result of Blocks is recorded. These blocks are not reported again,
// also after a restart, unless the files are restored and lost again.
func (m *Missing) Forget() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.files) == 0 {
		return nil
	}
	batch := m.index.NewBatch()
	defer batch.Close()
	var err error
	for number, length := range m.files {
		if length == absent {
			err = errors.Join(err, batch.Delete(fileKey(number), nil))
		} else {
			err = errors.Join(err, batch.Set(fileKey(number), encodeLength(length), nil))
		}
	}
	if err = errors.Join(err, batch.Commit(pebble.NoSync)); err != nil {
		return fmt.Errorf("forget packs that are away: %w", err)
	}
	clear(m.files)
	return nil
}

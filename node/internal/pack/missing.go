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

// filePrefix starts the keys that list the files the index may refer to. The value is the length
// that the index needs, or empty if an earlier release wrote it. This detects a missing or
// truncated file without a scan of the index. Older releases ignore these keys, which sort after
// all that they read.
const filePrefix = IndexPrefix + ":"

func fileKey(number uint64) []byte { return binary.BigEndian.AppendUint64([]byte(filePrefix), number) }

func encodeLength(length int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(length)) }

// absent is the length recorded in Missing for a pack file that does not exist.
const absent = -1

// Missing is the set of files that may have lacked indexed blocks at one moment: those
// that are absent, truncated, or have no recorded length.
type Missing struct {
	store   *Store
	mu      sync.Mutex
	files   map[uint64]int64 // their actual lengths, until Forget
	dropped []ds.Key         // see Store.dropped
}

// FindMissing returns the packs that are missing now, such as those of a fenced disk.
func (s *Store) FindMissing() (*Missing, error) {
	m, err := s.compareFiles()
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	m.dropped, s.dropped = s.dropped, nil
	return m, nil
}

// compareFiles calls findMissing for the store's files.
func (s *Store) compareFiles() (*Missing, error) {
	s.dropFenced()
	s.locationMu.Lock() // so that no file is indexed meanwhile
	defer s.locationMu.Unlock()
	onDisk, open := map[uint64]int64{}, map[uint64]bool{}
	s.mu.RLock()
	for number, f := range s.sealed {
		onDisk[number] = f.size
	}
	for _, f := range s.unsynced {
		open[f.number] = true
	}
	s.mu.RUnlock()
	m, err := s.findMissing(onDisk)
	if err == nil {
		maps.DeleteFunc(m.files, func(number uint64, _ int64) bool { return open[number] })
	}
	return m, err
}

// findMissing compares the pack files on disk with the lengths recorded under filePrefix. It adds a
// key for each file that has none, because an earlier release wrote it or it was absent before.
func (s *Store) findMissing(onDisk map[uint64]int64) (*Missing, error) {
	m := &Missing{store: s, files: maps.Clone(onDisk)}
	iter, err := s.index.NewIter(&pebble.IterOptions{LowerBound: []byte(filePrefix), UpperBound: []byte(IndexPrefix + ";")})
	if err != nil {
		return nil, fmt.Errorf("list packs in the index: %w", err)
	}
	unknown, longer := maps.Clone(onDisk), map[uint64]int64{}
	for ok := iter.First(); ok; ok = iter.Next() {
		key, value := iter.Key()[len(filePrefix):], iter.Value()
		if len(key) != 8 {
			continue
		}
		number := binary.BigEndian.Uint64(key)
		delete(unknown, number)
		length, exists := onDisk[number]
		switch {
		case !exists:
			m.files[number] = absent
		case len(value) == 8 && uint64(length) >= binary.BigEndian.Uint64(value):
			delete(m.files, number)
			if uint64(length) > binary.BigEndian.Uint64(value) { // longer than recorded: it may have been restored
				longer[number] = length
			}
		}
	}
	if err := iter.Close(); err != nil {
		return nil, fmt.Errorf("list packs in the index: %w", err)
	}
	if len(unknown)+len(longer) == 0 {
		return m, nil
	}
	batch := s.index.NewBatch()
	defer batch.Close()
	for number := range unknown {
		err = errors.Join(err, batch.Set(fileKey(number), nil, nil))
	}
	for number, length := range longer {
		err = errors.Join(err, batch.Set(fileKey(number), encodeLength(length), nil))
	}
	if err = errors.Join(err, batch.Commit(pebble.NoSync)); err != nil {
		return nil, fmt.Errorf("add packs to the index: %w", err)
	}
	return m, nil
}

// Blocks returns up to limit blocks that were lost with absent or truncated packs. It scans
// the index only if there may be such packs.
func (m *Missing) Blocks(ctx context.Context, limit int) (blocks []ds.Key, err error) {
	m.mu.Lock()
	lengths := maps.Clone(m.files)
	blocks = append(blocks, m.dropped[:min(len(m.dropped), limit)]...)
	m.mu.Unlock()
	if len(lengths) == 0 || len(blocks) == limit {
		return blocks, nil
	}
	err = m.store.scanIndex(ctx, func(key ds.Key, at location) bool {
		if length, suspect := lengths[at.file]; suspect && at.end() > length {
			blocks = append(blocks, key)
		}
		return len(blocks) < limit
	})
	return blocks, err
}

// Forget stops reporting these packs as missing. Call it once the result of Blocks is recorded. The
// blocks are not reported again, even after a restart, unless the files are restored and lost again.
func (m *Missing) Forget() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.dropped = nil; len(m.files) == 0 {
		return nil
	}
	batch := m.store.index.NewBatch()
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
		return fmt.Errorf("record missing or truncated packs in the index: %w", err)
	}
	clear(m.files)
	return nil
}

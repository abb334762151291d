package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// Batch is an atomic set of writes. It may write each CID only once.
type Batch struct {
	s       *Store
	b       *pebble.Batch
	indexes pebbledb.Runs // keys of the status index and the queues
	delta   [statusBits]int64
	tally   [len(record.Tally{})]int64
	queued  [record.ClassCount]laneSet // lanes that gained an item
	index   uint64
	key     []byte
	value   []byte

	puts, created int // records written, and how many of them are new
}

// Batch returns an empty write batch. Its writes take effect at Commit.
func (s *Store) Batch() *Batch {
	b := s.db.NewBatch()
	return &Batch{s: s, b: b, indexes: pebbledb.NewRuns(s.db, b)}
}

// Put replaces the record old with rec and updates the status index and the queues. old is nil for
// a new record; rec is nil to delete.
//
// Index and queue keys are set and deleted strictly alternately, as SingleDelete requires.
// SingleDelete keeps the heads of the queues free of tombstones that every read would have to skip.
func (b *Batch) Put(cid string, old, rec *record.Record) error {
	sameStatus := old != nil && rec != nil && old.Status == rec.Status
	samePlace := old != nil && rec != nil && sameLane(old, rec) && old.Due == rec.Due
	if b.puts++; old == nil {
		b.created++
	}
	errs := make([]error, 0, 5) // one per write below, so that it stays on the stack
	if old != nil && !sameStatus {
		b.delta[bits.TrailingZeros32(uint32(old.Status))]--
		key := b.statusKey(old.Status, cid)
		errs = append(errs, b.indexes.For(key).SingleDelete(key, nil))
	}
	if old != nil && old.Class != record.Idle && !samePlace {
		key := b.queueKey(old, cid)
		errs = append(errs, b.indexes.For(key).SingleDelete(key, nil))
	}
	b.count(old, -1)
	b.count(rec, 1)
	if rec == nil {
		return errors.Join(append(errs, b.b.Delete(b.recordKey(cid), nil))...)
	}
	if !sameStatus {
		b.delta[bits.TrailingZeros32(uint32(rec.Status))]++
		key := b.statusKey(rec.Status, cid)
		errs = append(errs, b.indexes.For(key).Set(key, nil, nil))
	}
	if rec.Class != record.Idle && !samePlace {
		class, lane := rec.Queue()
		b.queued[class].add(lane)
		key := b.queueKey(rec, cid)
		errs = append(errs, b.indexes.For(key).Set(key, nil, nil))
	}
	b.s.Present.Add(cid)
	b.index = max(b.index, rec.Revision)
	b.value = rec.Encode(b.value[:0])
	return errors.Join(append(errs, b.b.Set(b.recordKey(cid), b.value, nil))...)
}

// Empty reports whether the batch writes no record.
func (b *Batch) Empty() bool { return b.b.Empty() }

// SetIndex notes that the pinset has been reconciled up to index. The stored index never decreases.
func (b *Batch) SetIndex(index uint64) { b.index = max(b.index, index) }

// count adds rec to the pin, block and byte totals (sign 1) or subtracts it (sign -1). rec may be nil.
func (b *Batch) count(rec *record.Record, sign int64) {
	if rec == nil {
		return
	}
	for i, n := range rec.Tally() {
		b.tally[i] += sign * int64(n)
	}
}

func (b *Batch) recordKey(cid string) []byte {
	b.key = append(append(b.key[:0], prefixRecord), cid...)
	return b.key
}

func (b *Batch) statusKey(status api.TrackerStatus, cid string) []byte {
	b.key = append(append(b.key[:0], prefixStatus, byte(bits.TrailingZeros32(uint32(status)))), cid...)
	return b.key
}

func (b *Batch) queueKey(rec *record.Record, cid string) []byte {
	b.key = append(appendQueuePrefix(b.key[:0], rec), cid...)
	return b.key
}

// Commit writes the batch and the updated counters, without syncing.
func (b *Batch) Commit() error {
	s := b.s
	s.countsMu.Lock()
	counts, tally, index := s.counts, s.tally, max(s.index, b.index)
	known := s.index
	s.countsMu.Unlock()
	if b.b.Empty() && index == known {
		return b.b.Close()
	}
	s.bursts.Wrote(b.created, b.puts)
	for i, d := range b.delta {
		counts[i] += uint64(d)
	}
	for i, d := range b.tally {
		tally[i] += uint64(d)
	}
	b.value = b.value[:0]
	for _, n := range append(counts[:], tally[:]...) {
		b.value = binary.BigEndian.AppendUint64(b.value, n)
	}
	err := errors.Join(b.indexes.Join(), b.b.Set(keyCounts, b.value, nil),
		b.b.Set(keyIndex, binary.BigEndian.AppendUint64(nil, index), nil))
	if err != nil {
		return errors.Join(err, b.b.Close())
	}
	if err := s.write(func() error { s.fitCache(counts); return b.b.Commit(pebble.NoSync) }); err != nil {
		return fmt.Errorf("write status records: %w", err)
	}
	for i, given := range b.queued {
		s.dirtyLanes[i].addAll(given)
	}
	s.countsMu.Lock()
	s.counts, s.tally, s.index = counts, tally, index
	s.countsMu.Unlock()
	return b.b.Close()
}

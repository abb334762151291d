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

// Batch gathers writes. A CID may be written once in a batch.
type Batch struct {
	s     *Store
	b     *pebble.Batch
	marks pebbledb.Runs // keys of both indexes
	delta [statusBits]int64
	tally [len(record.Tally{})]int64
	place [record.ClassCount]lanes // where something waits that did not before
	index uint64
	key   []byte
	value []byte

	puts, fresh int // records, and those of them that there were not
}

// Batch begins a batch.
func (s *Store) Batch() *Batch {
	b := s.db.NewBatch()
	return &Batch{s: s, b: b, marks: pebbledb.NewRuns(s.db, b)}
}

// Put replaces a record and what the indexes say of it; old is nil when there
// was none, rec is nil when there shall be none.
//
// The keys of both indexes are set once and deleted once, in turns, which is
// what SingleDelete asks for; it keeps the head of the queues free of
// tombstones that each look would have to skip.
func (b *Batch) Put(cid string, old, rec *record.Record) error {
	sameStatus := old != nil && rec != nil && old.Status == rec.Status
	samePlace := old != nil && rec != nil && sameLane(old, rec) && old.Due == rec.Due
	if b.puts++; old == nil {
		b.fresh++
	}
	errs := make([]error, 0, 5) // one for each write below: it does not leave the stack
	if old != nil && !sameStatus {
		b.delta[bits.TrailingZeros32(uint32(old.Status))]--
		key := b.statusKey(old.Status, cid)
		errs = append(errs, b.marks.For(key).SingleDelete(key, nil))
	}
	if old != nil && old.Class != record.Idle && !samePlace {
		key := b.queueKey(old, cid)
		errs = append(errs, b.marks.For(key).SingleDelete(key, nil))
	}
	b.count(old, -1)
	b.count(rec, 1)
	if rec == nil {
		return errors.Join(append(errs, b.b.Delete(b.recordKey(cid), nil))...)
	}
	if !sameStatus {
		b.delta[bits.TrailingZeros32(uint32(rec.Status))]++
		key := b.statusKey(rec.Status, cid)
		errs = append(errs, b.marks.For(key).Set(key, nil, nil))
	}
	if rec.Class != record.Idle && !samePlace {
		class, lane := rec.Queue()
		b.place[class].add(lane)
		key := b.queueKey(rec, cid)
		errs = append(errs, b.marks.For(key).Set(key, nil, nil))
	}
	b.s.Present.Add(cid)
	b.index = max(b.index, rec.Revision)
	b.value = rec.Encode(b.value[:0])
	return errors.Join(append(errs, b.b.Set(b.recordKey(cid), b.value, nil))...)
}

// Empty says that no record is written.
func (b *Batch) Empty() bool { return b.b.Empty() }

// Seen notes that the pinset was looked at up to an index.
func (b *Batch) Seen(index uint64) { b.index = max(b.index, index) }

// count adds a record, if there is one, to the tally, or takes it off.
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
	b.key = append(appendPlace(b.key[:0], rec), cid...)
	return b.key
}

// Commit writes the batch and the counters with it.
func (b *Batch) Commit() error {
	s := b.s
	s.counting.Lock()
	counts, tally, index := s.counts, s.tally, max(s.index, b.index)
	known := s.index
	s.counting.Unlock()
	if b.b.Empty() && index == known {
		return b.b.Close()
	}
	s.bursts.Wrote(b.fresh, b.puts)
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
	err := errors.Join(b.marks.Join(), b.b.Set(keyCounts, b.value, nil),
		b.b.Set(keyIndex, binary.BigEndian.AppendUint64(nil, index), nil))
	if err != nil {
		return errors.Join(err, b.b.Close())
	}
	if err := s.change(func() error { return b.b.Commit(pebble.NoSync) }); err != nil {
		return fmt.Errorf("write status records: %w", err)
	}
	for i, given := range b.place {
		s.placed[i].addAll(given)
	}
	s.counting.Lock()
	s.counts, s.tally, s.index = counts, tally, index
	s.counting.Unlock()
	return b.b.Close()
}

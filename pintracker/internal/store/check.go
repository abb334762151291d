package store

import (
	"errors"
	"fmt"
	"math/bits"

	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// Check scans the store and reports where the status index, the queues, the counters or Present
// disagree with the records, as happens after a Put with the wrong old record. It is meant for
// tests and needs the writer's lock.
func (s *Store) Check() (err error) {
	it, err := s.db.NewIter(nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	records, statuses, positions := map[string]record.Record{}, map[string]byte{}, map[string]string{}
	for ok := it.First(); ok; ok = it.Next() {
		switch key := it.Key(); {
		case key[0] == prefixRecord:
			rec, err := record.Decode(it.Value())
			if err != nil {
				return err
			}
			records[string(key[1:])] = rec
		case key[0] == prefixStatus:
			statuses[string(key[2:])] = key[1]
		case key[0] == prefixQueue, key[0] == prefixLane, key[0]-prefixClass < byte(record.ClassCount):
			positions[string(key[10:])] = string(key[:10])
		}
	}
	return errors.Join(it.Error(), s.compare(records, statuses, positions))
}

// compare checks the records against the indexes, and consumes the index maps.
func (s *Store) compare(records map[string]record.Record, statuses map[string]byte, positions map[string]string) error {
	var errs []error
	report := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	var counts [statusBits]uint64
	var tally record.Tally
	for cid, rec := range records {
		bit := byte(bits.TrailingZeros32(uint32(rec.Status)))
		counts[bit]++
		if statuses[cid] != bit {
			report("status index has %d for a record with status %d", statuses[cid], bit)
		}
		delete(statuses, cid)
		if rec.Class != record.Idle {
			if want := string(appendQueuePrefix(nil, &rec)); positions[cid] != want {
				report("record has queue position %x, but the queue has %x", want, positions[cid])
			}
			delete(positions, cid)
		}
		for i, n := range rec.Tally() {
			tally[i] += n
		}
		if !s.Present.May(cid) {
			report("record %x is missing from the Bloom filter", cid)
		}
	}
	if len(statuses)+len(positions) != 0 {
		report("index entries without a record: %v %v", statuses, positions)
	}
	if counts != s.counts || tally != s.tally {
		report("counters are %v %v, but the records sum to %v %v", s.counts, s.tally, counts, tally)
	}
	return errors.Join(errs...)
}

package pebbledb

import (
	"bytes"

	"github.com/cockroachdb/pebble/v2"
)

// Runs groups the keys of a batch by prefix, keeping their order within each group. Pebble starts
// each memtable insert from the position of the previous key, so grouping saves about 10% of the
// commit time when values have keys in several indexes.
type Runs struct {
	db       *pebble.DB
	batch    *pebble.Batch
	keys     int
	prefixes [][]byte
	parts    []*pebble.Batch
}

const (
	// runPrefixLen is the number of leading bytes by which Runs groups keys.
	runPrefixLen = 5
	// maxRuns limits the number of key groups. The last group takes all further prefixes.
	maxRuns = 16
	// directKeys is the number of keys written directly to the batch. Grouping does not pay for small batches.
	directKeys = 64
)

// NewRuns returns a Runs that groups writes by key prefix until Join adds them to batch.
func NewRuns(db *pebble.DB, batch *pebble.Batch) Runs { return Runs{db: db, batch: batch} }

// For returns the batch for the next write of key. Writes of one key keep their order.
func (r *Runs) For(key []byte) *pebble.Batch {
	if r.keys < directKeys {
		r.keys++
		return r.batch
	}
	prefix := key[:min(runPrefixLen, len(key))]
	for i, known := range r.prefixes {
		if i == maxRuns-1 || bytes.Equal(known, prefix) {
			return r.parts[i]
		}
	}
	r.prefixes, r.parts = append(r.prefixes, bytes.Clone(prefix)), append(r.parts, r.db.NewBatch())
	return r.parts[len(r.parts)-1]
}

// Join appends the grouped writes to the main batch. Call it before committing that batch.
func (r *Runs) Join() error {
	for i, part := range r.parts {
		if err := r.batch.Apply(part, nil); err != nil {
			return err
		}
		if err := part.Close(); err != nil {
			return err
		}
		r.parts[i] = nil
	}
	r.prefixes, r.parts = nil, nil
	return nil
}

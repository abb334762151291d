package pebbledb

import (
	"bytes"

	"github.com/cockroachdb/pebble/v2"
)

// Runs add keys to a batch in runs of those that begin alike, each in the order in
// which it came. Pebble looks for the place of a key from that of the key before it:
// where many values each have a key in several indexes, this saves a tenth
// of the time that applying them takes.
type Runs struct {
	db    *pebble.DB
	batch *pebble.Batch
	keys  int
	heads [][]byte
	parts []*pebble.Batch
}

const (
	// headBytes are those that the keys of a run have in common.
	headBytes = 5
	// maxRuns bounds the runs. The last one takes what begins in any other way.
	maxRuns = 16
	// straight keys go into the batch itself: for a few, runs are not worth their making.
	straight = 64
)

// NewRuns returns the runs of a batch.
func NewRuns(db *pebble.DB, batch *pebble.Batch) Runs { return Runs{db: db, batch: batch} }

// For returns where the next write of a key belongs. Several writes of one key keep
// their order.
func (r *Runs) For(key []byte) *pebble.Batch {
	if r.keys < straight {
		r.keys++
		return r.batch
	}
	head := key[:min(headBytes, len(key))]
	for i, known := range r.heads {
		if i == maxRuns-1 || bytes.Equal(known, head) {
			return r.parts[i]
		}
	}
	r.heads, r.parts = append(r.heads, bytes.Clone(head)), append(r.parts, r.db.NewBatch())
	return r.parts[len(r.parts)-1]
}

// Join adds the runs to the batch.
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
	r.heads, r.parts = nil, nil
	return nil
}

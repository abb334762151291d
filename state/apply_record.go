package state

import (
	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// recordTable is a transaction's view of the claims, usage records, API tokens and events, which are not
// kept in memory. It maintains Meta.RecordSum.
type recordTable struct {
	db      *pebble.DB
	batch   *pebble.Batch
	meta    *statepb.Meta
	written map[string][]byte // records written by this log entry, by key; nil marks a deleted one
}

// get returns a value as earlier commands of the entry left it, or nil.
func (r *recordTable) get(key []byte) ([]byte, error) {
	if value, written := r.written[string(key)]; written {
		return value, nil
	}
	value, _, err := layout.Get(r.db, key)
	return value, err
}

// replace changes a record's value from old to next. nil means that the record does not exist.
func (r *recordTable) replace(key, old, next []byte) error {
	if r.written == nil {
		r.written = map[string][]byte{}
	}
	r.written[string(key)] = next
	r.meta.RecordSum += layout.RecordHash(key, next) - layout.RecordHash(key, old)
	if next == nil {
		return r.batch.Delete(key, nil)
	}
	return r.batch.Set(key, next, nil)
}

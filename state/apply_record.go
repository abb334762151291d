package state

import (
	"bytes"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// recordTable is a transaction's view of the claims, usage records, API tokens, events, webhooks and
// named records, which are not kept in memory. It maintains Meta.RecordSum.
type recordTable struct {
	db      *pebble.DB
	batch   *pebble.Batch
	meta    *statepb.Meta
	written map[string][]byte // records written by this log entry, by key; nil marks a deleted one
	durable bool              // the entry must be in effect after a crash, even without a leader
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

// set is like replace, for a record whose old value has not been read.
func (r *recordTable) set(key, next []byte) error {
	old, err := r.get(key)
	if err != nil || old == nil && next == nil {
		return err
	}
	return r.replace(key, old, next)
}

// withPrefix returns, by key, the records with a prefix as earlier commands of the entry left them.
func (r *recordTable) withPrefix(prefix []byte) (map[string][]byte, error) {
	found := map[string][]byte{}
	err := layout.Scan(r.db, prefix, func(key, value []byte) error {
		found[string(key)] = bytes.Clone(value)
		return nil
	})
	for key, value := range r.written {
		if value == nil {
			delete(found, key)
		} else if strings.HasPrefix(key, string(prefix)) {
			found[key] = value
		}
	}
	return found, err
}

// removePrefix removes the records with a prefix, and returns their number.
func (r *recordTable) removePrefix(prefix []byte) (int, error) {
	found, err := r.withPrefix(prefix)
	if err != nil {
		return 0, err
	}
	for key, value := range found {
		if err := r.replace([]byte(key), value, nil); err != nil {
			return 0, err
		}
	}
	return len(found), nil
}

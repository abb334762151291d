package store

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
)

// MetaKey is the key of a metadata value stored beside the records.
type MetaKey string

// The metadata keys.
const (
	MetaRepoID     MetaKey = "mrepository"
	MetaLossSearch MetaKey = "mloss"
	MetaScrub      MetaKey = "mwalk"
)

// Meta returns a metadata value, or "" if it is not set.
func (s *Store) Meta(key MetaKey) (text string, err error) {
	err = s.withDB(func() error {
		data, err := s.get([]byte(key))
		text = string(data)
		return err
	})
	return text, err
}

// SetMeta writes a metadata value, ordered after all earlier writes. If durable is set, the value
// and those writes are on disk when it returns.
func (s *Store) SetMeta(key MetaKey, text string, durable bool) error {
	how := pebble.NoSync
	if durable {
		how = pebble.Sync
	}
	if err := s.write(func() error { return s.db.Set([]byte(key), []byte(text), how) }); err != nil {
		return fmt.Errorf("write key %q of the status store: %w", key, err)
	}
	return nil
}

// get returns a copy of the value of key, or nil if there is none.
func (s *Store) get(key []byte) ([]byte, error) {
	data, closer, err := s.db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read key %q of the status store: %w", key, err)
	}
	return append([]byte{}, data...), closer.Close()
}

package store

import (
	"encoding/binary"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
)

// OldLayout reports whether the store still has layout 1, which the first release can open. Such a
// store must have no record in a lane other than 0.
func (s *Store) OldLayout() bool { return s.oldLayout.Load() }

// Upgrade moves the store to the current layout. The version is on disk before OldLayout turns
// false, and so before the first write that the first release would not find.
func (s *Store) Upgrade() error {
	if !s.oldLayout.Load() {
		return nil
	}
	if err := s.write(s.writeVersion); err != nil {
		return err
	}
	s.oldLayout.Store(false)
	return nil
}

func (s *Store) writeVersion() error {
	if err := s.db.Set(keyVersion, binary.BigEndian.AppendUint64(nil, layoutVersion), pebble.Sync); err != nil {
		return fmt.Errorf("write layout version: %w", err)
	}
	return nil
}

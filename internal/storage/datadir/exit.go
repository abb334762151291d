package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// Exit records when and why a peer stopped with an error.
type Exit struct {
	At     time.Time `json:"at"`
	Reason string    `json:"reason"`
}

// RecordExit stores why the peer stopped. A nil error removes the record.
func RecordExit(dir string, why error) error {
	path := filepath.Join(dir, exitFile)
	if why != nil {
		return WriteJSON(path, Exit{time.Now().UTC().Truncate(time.Second), why.Error()})
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("remove the last exit record: %w", err)
	}
	return nil
}

// LastExit returns the stored record, or false if there is no readable one.
func LastExit(dir string) (Exit, bool) {
	var end Exit
	err := ReadJSON(filepath.Join(dir, exitFile), &end)
	return end, err == nil && end.Reason != ""
}

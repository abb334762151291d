package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// End is when and why a peer ended by itself.
type End struct {
	At     time.Time `json:"at"`
	Reason string    `json:"reason"`
}

// NoteEnd has the folder remember why its peer ends; nil: it forgets.
func NoteEnd(dir string, why error) error {
	path := filepath.Join(dir, endFile)
	if why != nil {
		return WriteJSON(path, End{time.Now().UTC().Truncate(time.Second), why.Error()})
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("forget why the last process ended: %w", err)
	}
	return nil
}

// LastEnd is what was noted; false: nothing, or nothing that can be read.
func LastEnd(dir string) (End, bool) {
	var end End
	err := ReadJSON(filepath.Join(dir, endFile), &end)
	return end, err == nil && end.Reason != ""
}

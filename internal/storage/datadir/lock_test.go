package datadir

import (
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

// Await waits for a short-lived lock and gives up on a permanent one.
func TestAwait(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		command, err := Lock(dir)
		if err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		if _, err := Await(t.Context(), dir, slog.New(slog.DiscardHandler)); !errors.Is(err, ErrLocked) || time.Since(begun) != lockTimeout {
			t.Errorf("after %v: %v", time.Since(begun), err)
		}
		time.AfterFunc(lockTimeout/2, func() {
			if err := command(); err != nil {
				t.Error(err)
			}
		})
		begun = time.Now()
		peer, err := Await(t.Context(), dir, slog.New(slog.DiscardHandler))
		if err != nil || time.Since(begun) >= lockTimeout {
			t.Fatalf("after %v: %v", time.Since(begun), err)
		}
		if err := peer(); err != nil {
			t.Error(err)
		}
	})
}

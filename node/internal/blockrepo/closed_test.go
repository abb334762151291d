package blockrepo

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Reading a block after Close returns an error instead of panicking.
func TestReadAfterClose(t *testing.T) {
	ctx := t.Context()
	s := openTestHybrid(t, vfs.NewMem())
	d, err := OpenCorruptBlocks(ctx, s, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	guarded := NewStore(s, nil, d, true)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	key, _ := blockOf("late", 100)
	if _, err := guarded.Has(ctx, key); !errors.Is(err, errStoreClosed) {
		t.Errorf("it said %v", err)
	}
}

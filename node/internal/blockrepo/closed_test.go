package blockrepo

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Who looks for a block after the end gets an error; the process goes on to close the rest.
func TestBlocksAfterTheEnd(t *testing.T) {
	ctx := t.Context()
	s := openTestPair(t, vfs.NewMem())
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

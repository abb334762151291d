package files

import (
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Register pins the tree before it returns, and keeps the number of pinned trees small.
func TestRegister(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		keeper := New(Config{Self: "self"}, w, w, slog.New(slog.DiscardHandler))
		for n := range 3 * maxTrees {
			w.write(n)
			err := keeper.Register(t.Context())
			if trees := w.trees(); err != nil || !slices.Contains(trees, n) || len(trees) > maxTrees {
				t.Fatalf("INV-LINKED: after tree %d was registered, %v are pinned: %v", n, trees, err)
			}
		}
		w.failing = api.ErrNoLeader
		w.write(99)
		if err := keeper.Register(t.Context()); !errors.Is(err, api.ErrNoLeader) {
			t.Errorf("without a leader: %v", err)
		}
		if err := New(Config{Self: "self", Off: true}, w, w, slog.New(slog.DiscardHandler)).Register(t.Context()); err != nil {
			t.Errorf("a keeper that is off: %v", err)
		}
	})
}

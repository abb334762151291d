package files

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/mfstrees"
)

type memoryList struct{ roots []cid.Cid }

func (l *memoryList) Load(context.Context) ([]cid.Cid, error) { return l.roots, nil }

func (l *memoryList) Save(_ context.Context, roots []cid.Cid) error {
	l.roots = roots
	return nil
}

// restart starts a Keeper with a store that has the given list, or none, and lets each tree become complete.
func (w *world) restart(t *testing.T, list mfstrees.List, trees ...int) *mfstrees.History {
	history := &mfstrees.History{List: list}
	keeper := New(Config{Self: "self", History: history}, w, w, slog.New(slog.DiscardHandler))
	for _, n := range trees {
		w.write(n)
		w.complete[tree(n)] = true
		for range 2 {
			if _, err := keeper.reconcile(t.Context(), 0); err != nil {
				t.Fatal(err)
			}
		}
	}
	return history
}

func TestNewerTreeSurvivesAnOlderStore(t *testing.T) {
	for name, copied := range map[string][]int{"with a tree": {1}, "before any tree": nil} {
		synctest.Test(t, func(t *testing.T) {
			w, list := newWorld(), &memoryList{}
			w.restart(t, list, copied...)
			old := *list
			w.restart(t, list, 2, 3)
			w.restart(t, &old, 1, 4)
			history := w.restart(t, &old, 4, 5)
			if got := w.trees(); !slices.Equal(got, []int{3, 5}) || len(history.Conditions()) != 1 {
				t.Errorf("%s: %v are pinned, with the alerts %v", name, got, history.Conditions())
			}
			w.pins = slices.DeleteFunc(w.pins, func(p api.Pin) bool { return p.Cid.Cid == tree(3) })
			if history = w.restart(t, &old, 5); len(history.Conditions()) > 0 {
				t.Errorf("%s: the alert outlasts the pin", name)
			}
		})
	}
}

// Neither an upgrade, nor a rollback in between, nor a long series of changes leaves a tree behind.
func TestCurrentStoreForgetsNoTree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, list := newWorld(), &memoryList{}
		w.restart(t, nil, 1)
		w.restart(t, list, 1, 2)
		w.restart(t, nil, 3)
		var many []int
		for n := range 3 * recentTrees {
			many = append(many, 3+n)
		}
		history := w.restart(t, list, many...)
		if got := w.trees(); !slices.Equal(got, many[len(many)-1:]) || len(history.Conditions()) > 0 || len(list.roots) > recentTrees {
			t.Errorf("%v are pinned and %d listed, with the alerts %v", got, len(list.roots), history.Conditions())
		}
	})
}

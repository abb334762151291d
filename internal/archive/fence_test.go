package archive

import (
	"context"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// interrupted is one command's view of a target. After some changes to other files than locks, the next waits
// for meanwhile, to which the command's lock looks stale. Without meanwhile, the command is killed there.
type interrupted struct {
	*memory
	after     int
	meanwhile func()
	changes   atomic.Int64
}

func (i *interrupted) reached() bool { return int(i.changes.Load()) > i.after }

func (i *interrupted) change(name string, apply func() error) error {
	if !strings.HasPrefix(name, locksDir) && int(i.changes.Add(1)) == i.after+1 && i.meanwhile != nil {
		i.shiftLocks(-time.Hour)
		i.meanwhile()
	}
	if i.meanwhile == nil && i.reached() {
		return context.Canceled
	}
	return apply()
}

func (i *interrupted) Put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	return i.change(name, func() error { return i.memory.Put(ctx, name, body, size) })
}

func (i *interrupted) Delete(ctx context.Context, name string) error {
	return i.change(name, func() error { return i.memory.Delete(ctx, name) })
}

// INV-BACKUP: a prune is suspended before each of its changes in turn, while what it removes is pinned and backed up again.
func TestSuspendedPrune(t *testing.T) {
	t.Parallel()
	c, whole, old := replaced(t)
	c.pins = old
	for _, secondPrune := range []bool{false, true} {
		for after := 0; ; after++ {
			m := whole.clone()
			var later api.BackupSnapshot
			view := &interrupted{memory: m, after: after, meanwhile: func() {
				if secondPrune {
					_, err := open(t, m).Prune(t.Context(), keepOne)
					check(t, err)
				}
				later = run(t, open(t, m), c)
			}}
			if _, err := open(t, view).Prune(t.Context(), keepOne); !view.reached() {
				check(t, err)
				break
			}
			wantContent(t, open(t, m), later, c.content(t))
		}
	}
}

func TestPruneStopsWhenTheOtherCopyIsGoing(t *testing.T) {
	t.Parallel()
	c, m, other := newCluster(1), newMemory(), newMemory()
	c.pin(c.leaf(500), -1)
	run(t, open(t, m), c)
	run(t, open(t, other), c)
	for _, name := range slices.Concat(other.names(packsDir), other.names(indexDir)) {
		m.files[name] = other.files[name]
	}
	view := &interrupted{memory: m, meanwhile: func() {
		for _, name := range m.names(indexDir) {
			delete(m.files, name)
		}
	}}
	if _, err := open(t, view).Prune(t.Context(), keepOne); err == nil || len(m.names(packsDir)) != 2 {
		t.Errorf("got %v, and the target has %v", err, m.names(""))
	}
}

func TestBackupThatAPruneOvertakesIsNoSuccess(t *testing.T) {
	t.Parallel()
	c, whole, old := replaced(t)
	for _, c.pins = range [][]api.Pin{old, nil} {
		for after, reached := 0, true; reached; after++ {
			m := whole.clone()
			view := &interrupted{memory: m, after: after, meanwhile: func() {
				_, err := open(t, m).Prune(t.Context(), keepOne)
				check(t, err)
			}}
			snapshot, err := open(t, view).Backup(t.Context(), c, BackupOptions{SkipSecrets: true})
			if reached = view.reached(); err == nil || !reached {
				wantContent(t, open(t, m), snapshot, c.content(t))
			}
		}
	}
}

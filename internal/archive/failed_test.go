package archive

import (
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// failLastCheck makes a good snapshot, and one whose pack a suspended prune has retired and is about to delete.
func failLastCheck(t *testing.T) (c *cluster, m *memory, good string, failed api.BackupSnapshot) {
	c, m = newCluster(1), newMemory()
	c.pin(c.leaf(500), -1)
	good = runAt(t, open(t, m), c, 1, -time.Hour)
	indexes := m.names(indexDir)
	c.pins = nil
	c.pin(c.leaf(500), -1)
	m.before = func(operation, name string) error {
		for _, index := range m.names(indexDir) {
			if operation == "put" && snapshotPattern.MatchString(name) && !slices.Contains(indexes, index) {
				delete(m.files, index)
			}
		}
		return nil
	}
	failed, err := open(t, m).Backup(t.Context(), c, BackupOptions{Recipients: []string{"me"}})
	wantError(t, err, "deleted or changed")
	m.before = nil
	return c, m, good, failed
}

func TestFailedSnapshotIsNotTheLatest(t *testing.T) {
	t.Parallel()
	c, m, good, failed := failLastCheck(t)
	wantNoLatest(t, open(t, m), good, failed.ID)
	a, warnings := open(t, m), ""
	a.options.Warn = func(text string) { warnings += text }
	_, err := a.Find(t.Context(), failed.ID)
	check(t, err)
	_, err = a.Snapshots(t.Context())
	if check(t, err); strings.Count(warnings, failed.ID) != 2 {
		t.Errorf("the warnings are %q", warnings)
	}
	next := run(t, a, c)
	if latest, err := a.Find(t.Context(), Latest); err != nil || latest.ID != next.ID {
		t.Errorf("the latest is %s: %v", latest.ID, err)
	}
}

// INV-BACKUP
func TestFailedSnapshotDisplacesNoOther(t *testing.T) {
	t.Parallel()
	for _, keep := range []api.BackupRetention{{Last: 1}, {Monthly: 1}, {Within: time.Minute}} {
		c, m, _, _ := failLastCheck(t)
		a := open(t, m)
		for range 2 {
			if result, err := a.Prune(t.Context(), PruneOptions{Keep: keep}); err != nil || len(result.Removed) > 0 {
				t.Fatalf("a prune to %s removed %v: %v", keep, result.Removed, err)
			}
		}
		next := run(t, a, c)
		_, err := a.Prune(t.Context(), keepOne)
		if check(t, err); !slices.Equal(m.names(snapshotsDir), []string{snapshotName(next.ID)}) {
			t.Errorf("after a good backup and a prune, the target has %v", m.names(snapshotsDir))
		}
	}
}

// INV-BACKUP: the target gets no further write once it has the snapshot.
func TestBackupKilledInItsLastCheckIsNotGood(t *testing.T) {
	t.Parallel()
	c, m := newCluster(1), newMemory()
	c.pin(c.leaf(500), -1)
	good, killed := runAt(t, open(t, m), c, 1, -time.Hour), ""
	c.writes++
	m.before = func(operation, name string) error {
		if killed != "" && !strings.HasPrefix(name, locksDir) {
			return fs.ErrPermission
		}
		if id, ok := snapshotID(name); ok && operation == "put" {
			killed = id
		}
		return nil
	}
	_, _ = open(t, m).Backup(t.Context(), c, BackupOptions{Recipients: []string{"me"}})
	m.before = nil
	a := open(t, m)
	if killed == "" {
		t.Fatal("the backup wrote no snapshot")
	}
	wantNoLatest(t, a, good, killed)
	if result, err := a.Prune(t.Context(), keepOne); err != nil || len(result.Removed) > 0 {
		t.Errorf("a prune removed %v: %v", result.Removed, err)
	}
	next := run(t, a, c)
	_, err := a.Prune(t.Context(), keepOne)
	if check(t, err); !slices.Equal(m.names(snapshotsDir), []string{snapshotName(next.ID)}) {
		t.Errorf("after a good backup and a prune, the target has %v", m.names(snapshotsDir))
	}
}

func TestBackupToAWriteOnceTargetIsGood(t *testing.T) {
	t.Parallel()
	c, m := newCluster(1), newMemory()
	m.before = m.writeOnce
	made := run(t, open(t, m), c)
	if latest, err := open(t, m).Find(t.Context(), Latest); err != nil || latest.ID != made.ID {
		t.Errorf("the latest is %s: %v", latest.ID, err)
	}
}

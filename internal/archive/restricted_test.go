package archive

import (
	"context"
	"errors"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

var keepOne = PruneOptions{Keep: api.BackupRetention{Last: 1}}

// releasedLockPattern is what released programs take for a lock.
var releasedLockPattern = regexp.MustCompile(`^locks/(shared|exclusive)-[0-9a-f]{32}-([\w.-]*)$`)

func (m *memory) writeOnce(operation, name string) error {
	if _, exists := m.files[name]; exists && operation != "get" {
		return fs.ErrPermission
	}
	return nil
}

// quota refuses even empty files while the packs have the given size or more.
func (m *memory) quota(size int) func(operation, name string) error {
	return func(operation, _ string) error {
		if operation == "put" && m.size(packsDir) >= size {
			return syscall.EDQUOT
		}
		return nil
	}
}

// shiftLocks changes the times of the locks, as a jump of the target's clock in the other direction does.
func (m *memory) shiftLocks(by time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range m.names(locksDir) {
		m.modified[name] = m.modified[name].Add(by)
	}
}

// replaced makes two snapshots that share no pack, and returns the pins of the first.
func replaced(t *testing.T) (c *cluster, m *memory, old []api.Pin) {
	c, m = newCluster(1), newMemory()
	a := open(t, m)
	c.pin(c.leaf(500), -1)
	runAt(t, a, c, 1, -time.Hour)
	old, c.pins = c.pins, nil
	c.pin(c.leaf(500), -1)
	runAt(t, a, c, 1, -time.Minute)
	return c, m, old
}

func TestWriteOnceTarget(t *testing.T) {
	t.Parallel()
	c, m := newCluster(1), newMemory()
	m.before = m.writeOnce
	c.pin(c.file(3), -1)
	first, second := run(t, open(t, m), c), run(t, open(t, m), c)
	if first.Files != second.Files {
		t.Errorf("equal files were stored twice: %v", m.names(filesDir))
	}
	m.flip(first.Files.Pinset, 30)
	wantContent(t, open(t, m), run(t, open(t, m), c), c.content(t))
}

func TestLockIsRenewedWithoutOverwriting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory()
		m.before = m.writeOnce
		s, err := open(t, m).begin(t.Context(), adding)
		check(t, err)
		defer s.end()
		time.Sleep(time.Hour + time.Second)
		check(t, s.lock.check())
		for _, name := range m.clone().names(locksDir) {
			if !releasedLockPattern.MatchString(name) {
				t.Errorf("released programs ignore %s", name)
			}
		}
		if _, err := open(t, m).Prune(t.Context(), keepOne); !errors.Is(err, ErrLocked) {
			t.Errorf("a prune gave %v", err)
		}
	})
}

func TestLockFromTheFuture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m, _ := replaced(t)
		name := locksDir + "exclusive-" + strings.Repeat("a", 32) + "-released"
		renew := func() { _ = put(context.Background(), m, name, nil); m.shiftLocks(400 * day) }
		renew()
		time.AfterFunc(lockRefresh, renew)
		if _, err := open(t, m).Backup(t.Context(), c, BackupOptions{SkipSecrets: true}); !errors.Is(err, ErrLocked) {
			t.Errorf("while it is renewed: %v", err)
		}
		time.Sleep(time.Minute)
		if run(t, open(t, m), c); len(m.names(locksDir)) > 0 {
			t.Errorf("locks are left: %v", m.names(locksDir))
		}
	})
}

func TestPruneOfAFullTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, whole, _ := replaced(t)
		for _, quota := range []int{0, whole.size(packsDir)} {
			m := whole.clone()
			check(t, put(t.Context(), m, locksDir+"shared-"+strings.Repeat("a", 32)+"-killed", nil))
			m.before = m.quota(quota)
			a := open(t, m)
			if _, err := a.Prune(t.Context(), keepOne); !errors.Is(err, ErrLocked) {
				t.Errorf("beside a backup: %v", err)
			}
			time.Sleep(lockStale)
			result, err := a.Prune(t.Context(), keepOne)
			if check(t, err); result.DeletedPacks != 1 || len(m.names(packsDir)) != 1 || len(m.names(locksDir)) > 0 {
				t.Errorf("got %+v, and the target has %v", result, m.names(""))
			}
			latest, err := a.Find(t.Context(), Latest)
			check(t, err)
			wantContent(t, a, latest, c.content(t))
		}
	})
}

func TestFullTargetPostponesRewriting(t *testing.T) {
	t.Parallel()
	c, m, _, _ := history(t)
	c.pins = c.pins[:1]
	kept, before := run(t, open(t, m), c), m.size(packsDir)
	m.before = m.quota(0)
	result, err := open(t, m).Prune(t.Context(), keepOne)
	if check(t, err); result.RewrittenPacks > 0 || int(result.FreedBytes) != before-m.size(packsDir) {
		t.Errorf("got %+v", result)
	}
	wantContent(t, open(t, m), kept, c.content(t))
	_, err = open(t, m).Prune(t.Context(), keepOne)
	wantError(t, err, "free space")
}

func TestUnreadablePackGoesOnceItIsReplaced(t *testing.T) {
	t.Parallel()
	for _, badSector := range []bool{false, true} {
		c, m := newCluster(1), newMemory()
		for range 4 {
			c.pin(c.leaf(1000), -1)
		}
		a := open(t, m)
		snapshot, pack := run(t, a, c), m.names(packsDir)[0]
		if badSector {
			m.badByte = map[string]int64{pack: 1500}
		} else {
			delete(m.files, m.names(indexDir)[0])
			m.flip(pack, len(carHeader)+1)
		}
		verify(t, a, VerifyOptions{Repair: true})
		run(t, a, c)
		wantSound(t, a)
		_, err := a.Prune(t.Context(), PruneOptions{})
		if check(t, err); slices.Contains(m.names(packsDir), pack) {
			t.Error("the pack stays")
		}
		wantContent(t, a, snapshot, c.content(t))
	}
}

func TestRefusedBackupEndsTheLockOfAKilledOne(t *testing.T) {
	t.Parallel()
	c, m, _ := replaced(t)
	a := open(t, m)
	m.before = m.writeOnce // it leaves the lock
	run(t, a, c)
	m.before = m.quota(0)
	if _, err := a.Backup(t.Context(), c, BackupOptions{SkipSecrets: true}); !errors.Is(err, syscall.EDQUOT) {
		t.Fatalf("the backup gave %v", err)
	}
	_, err := a.Prune(t.Context(), keepOne)
	check(t, err)
}

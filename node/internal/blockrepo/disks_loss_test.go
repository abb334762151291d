package blockrepo

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

func (m *machine) retire(dir string) error {
	return errors.Join(m.disks.Retire(dir, false), m.disks.MoveRetiring(m.Context()))
}

// A pack that could not be read while the index was rebuilt is read again before its disk is retired.
func TestRetirementAfterFailedScan(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open("/a")
		m.write(8)
		m.close()
		m.must(m.mem.RemoveAll(dbPath))
		heal := m.failOn("/a", func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileReadAt && strings.HasSuffix(op.Path, diskset.PackSuffix) && op.Offset > 3*largeBlockSize {
				return syscall.EIO
			}
			return nil
		})
		m.open("/a", "/b")
		if len(m.absent()) == 0 {
			t.Fatal("the scan found every block")
		}
		if err := m.retire("/a"); err == nil || !strings.Contains(m.expect("/a", api.DiskRetiring).Detail, "--force") {
			t.Errorf("while the packs are unreadable, the retirement ends with %v", err)
		}
		heal()
		m.must(m.disks.MoveRetiring(m.Context()))
		m.expect("/a", api.DiskRetired)
		m.settle()
		if m.expectLost(0); m.packBytes("/a") > 0 {
			t.Error("packs are left")
		}
	})
}

// loseNewerCopies leaves eight blocks on /a whose indexed copies are on /b, which is unmounted.
func (m *machine) loseNewerCopies() {
	m.open("/a")
	m.write(8)
	m.unmount("/a")
	m.open("/a", "/b")
	for _, i := range m.expectLost(8) {
		m.put(i)
	}
	m.sync()
	m.mount("/a", "/a")
	m.open(threeDisks...)
	m.unmount("/b")
	m.settle()
}

// The copies on a disk that has returned are no garbage once the disk with the newer copies is gone.
func TestOnlyCopiesAreKept(t *testing.T) {
	for fate, apply := range map[string]func(*machine){
		"absent":    func(*machine) {},
		"given up":  func(m *machine) { m.must(m.disks.Retire("/b", true)) },
		"forgotten": func(m *machine) { m.must(m.disks.Retire("/b", true)); m.open("/a", "/c") },
	} {
		for _, remover := range []string{"GC", "retirement"} {
			t.Run(fate+"/"+remover, func(t *testing.T) {
				onMachine(t, func(m *machine) {
					m.loseNewerCopies()
					apply(m)
					for range 3 {
						if remover == "GC" {
							m.must(m.disks.store.CollectGarbage(m.Context()))
						} else {
							_ = m.retire("/a") // an attempt may fail
						}
						m.settle()
					}
					if m.expectLost(0); remover != "GC" {
						m.expect("/a", api.DiskRetired)
					}
				})
			})
		}
	}
}

// A disk in use that is mounted where a retired one was stays in use, and the retired one stays retired.
func TestRetiredDiskChangesPath(t *testing.T) {
	for _, force := range []bool{false, true} {
		onMachine(t, func(m *machine) {
			m.open("/b")
			m.write(8)
			m.open("/a", "/b")
			m.must(errors.Join(m.disks.Retire("/a", force), m.disks.MoveRetiring(m.Context())))
			m.wait()
			m.close()
			m.unmount("/a")
			m.unmount("/b")
			m.mount("/a", "/b")
			m.open("/a", "/b")
			m.mount("/b", "/a") // late
			for range 2 {
				m.wait()
				m.expect("/a", api.DiskOK)
				m.expect("/b", api.DiskRetired)
				m.expectLost(0)
				m.open("/a", "/b")
			}
		})
	}
}

// A retirement follows its disk to another path, whichever disk is found first.
func TestRetiringDiskChangesPath(t *testing.T) {
	for _, order := range [][2][2]string{{{"/a", "/b"}, {"/b", "/c"}}, {{"/b", "/c"}, {"/a", "/b"}}} {
		onMachine(t, func(m *machine) {
			m.open("/a", "/b")
			m.write(16)
			m.must(m.disks.Retire("/b", false))
			m.close()
			m.unmount("/a")
			m.unmount("/b")
			m.must(m.mem.Remove("/c"))
			m.open("/b", "/c")
			for _, move := range order {
				m.must(m.mem.MkdirAll(move[1], 0o700))
				m.mount(move[0], move[1])
				m.wait()
			}
			m.expect("/b", api.DiskOK)
			m.expect("/c", api.DiskRetiring)
			if m.expectLost(0); m.disks.Len() != 2 {
				t.Errorf("the disks are %+v", m.disks.List())
			}
		})
	}
}

// The blocks of an absent disk raise one alert, which does not call them corrupt and ends when they are back.
func TestAbsentDiskRaisesOneAlert(t *testing.T) {
	onMachine(t, func(m *machine) {
		expectAlert := func(count uint64, text string) {
			m.Helper()
			got := m.store.Corrupt().Conditions(time.Now())
			if len(got) != 1 || got[0].Count != count || !strings.Contains(got[0].Detail, text) {
				m.Fatalf("want %d blocks and %q, got %+v", count, text, got)
			}
		}
		m.open("/a")
		m.write(30)
		m.open("/a", "/b")
		m.unmount("/a")
		m.settle()
		expectAlert(30, "30 blocks were on a disk that is out of use (/a)")
		m.open("/a", "/b")
		m.put(0)
		expectAlert(29, "29 blocks were on a disk that is out of use (/a)")
		m.mount("/a", "/a")
		m.wait()
		if got := m.store.Corrupt().Conditions(time.Now()); len(got) > 0 {
			m.Fatalf("the disk is back, and the alerts are %+v", got)
		}
		key, _ := numbered(1)
		_ = m.store.Corrupt().Add(m.Context(), key, "wrong hash") // it always returns an error
		expectAlert(1, "is corrupt")
		m.unmount("/a")
		m.settle()
		m.put(1)
		m.must(m.disks.Retire("/a", true))
		m.wait()
		expectAlert(28, "28 blocks were lost with a disk or a pack file")
	})
}

// Without a usable disk, both new blocks and repairs are refused with that cause.
func TestNoUsableDisk(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open("/a")
		m.write(1)
		m.store.space.Enforce()
		m.unmount("/a")
		m.settle()
		for i := range 2 {
			key, data := numbered(i)
			err := m.store.Put(m.Context(), key, data)
			m.expectCode(err, api.CodeNoSpace)
			if text := err.Error(); !strings.Contains(text, "no disk of ipfs.disks is usable") || !strings.Contains(text, "cluster-ctl disks ls") {
				m.Errorf("block %d: %v", i, err)
			}
		}
	})
}

// A pack that cannot be examined counts as lost until it can, and keeps its disk from being retired.
func TestRetirementAfterFailedStat(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open("/a")
		m.write(4)
		m.must(m.store.Put(m.Context(), RepoIDKey, []byte("id")))
		heal := m.failOn("/a", func(op errorfs.Op) error {
			if op.Kind == errorfs.OpStat && strings.HasSuffix(op.Path, diskset.PackSuffix) {
				return syscall.EIO
			}
			return nil
		})
		for range 2 {
			m.open("/a", "/b")
			m.wait()
			m.wait() // the retries must not fence the disk
			m.expectLost(4)
			if err := m.retire("/a"); err == nil || !strings.Contains(m.expect("/a", api.DiskRetiring).Detail, "--force") {
				m.Fatalf("the retirement ends with %v", err)
			}
		}
		heal()
		m.must(m.disks.MoveRetiring(m.Context()))
		m.expect("/a", api.DiskRetired)
		m.settle()
		m.expectLost(0)
	})
}

// A disk may return with packs that the catalog does not have on it.
func TestEvacuationChecksFiles(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open("/a", "/b")
		m.write(16)
		m.open(threeDisks...)
		m.unmount("/b")
		m.settle()
		m.settle()
		m.unmount("/a")
		m.disks.Check()
		synctest.Wait()
		movePacks(m.T, m.mem, "/away-b", "/away-a")
		m.mount("/a", "/a")
		m.must(errors.Join(m.disks.Use(m.Context(), "/a"), m.disks.Retire("/a", false)))
		m.must(m.store.packs().Evacuate(m.Context(), m.disks.Retiring()[0], m.store.Corrupt()))
		if m.packBytes("/a") > 0 {
			m.Error("packs are left")
		}
	})
}

// Lost blocks may use the space for repairs even if they were too many to record.
func TestUnrecordedLossOnFullPeer(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open("/a")
		m.write(8)
		m.room["/b"] = 1
		m.open("/a", "/b")
		m.store.corrupt.limit = 2
		m.store.space.Enforce()
		m.unmount("/a")
		m.settle()
		putBatch := func(blocks ...int) error {
			batch, err := m.store.Batch(m.Context())
			m.must(err)
			for _, i := range blocks {
				key, data := numbered(i)
				m.must(batch.Put(m.Context(), key, data))
			}
			return batch.Commit(m.Context())
		}
		m.expectCode(putBatch(0, 1, 8), api.CodeNoSpace)
		m.must(putBatch(m.absent()[2:]...))
		for _, i := range m.absent() {
			m.put(i)
		}
		m.expectLost(0)
	})
}

// Older copies are found for lost blocks without a record, and the index is not scanned once none is lost.
func TestOnlyCopiesOfUnrecordedLoss(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.loseNewerCopies()
		m.settle()
		for i := range m.blocks {
			key, _ := numbered(i)
			m.must(m.store.corrupt.clear(m.Context(), false, key))
		}
		m.open(threeDisks...)
		for range 2 {
			m.must(m.disks.FindOnlyCopies(m.Context()))
			m.expectLost(0)
		}
		scans := m.store.IndexScans()
		if m.must(m.disks.FindOnlyCopies(m.Context())); m.store.IndexScans() != scans {
			m.Error("the index was scanned")
		}
	})
}

// The automatic search waits until the pins are queued. It runs once for a loss, also across restarts, and again
// when a disk returns.
func TestOnlyCopiesAreSearchedOnce(t *testing.T) {
	onMachine(t, func(m *machine) {
		expectScans := func(want int64, when string) {
			m.Helper()
			before := m.store.IndexScans()
			m.must(errors.Join(m.disks.FindOnlyCopiesOnce(m.Context()), m.disks.FindOnlyCopiesOnce(m.Context())))
			if got := m.store.IndexScans() - before; got != want {
				m.Errorf("%s, the index was scanned %d times, want %d", when, got, want)
			}
		}
		m.loseNewerCopies()
		m.settle()
		m.unmount("/a")
		m.disks.Check()
		synctest.Wait()
		expectScans(0, "before the pins are queued")
		m.wait()
		expectScans(1, "after the loss")
		m.open(threeDisks...)
		m.wait()
		expectScans(0, "after a restart")
		m.expectLost(8)
		m.mount("/a", "/a")
		m.wait()
		expectScans(1, "after a disk has returned")
		if m.expectLost(0); len(m.disks.CopiesFound()) == 0 {
			m.Error("the copies were not announced")
		}
	})
}

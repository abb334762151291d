package blockrepo

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	ds "github.com/ipfs/go-datastore"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/reserve"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/testing/faultfs"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// machine is a repository with the disks /a, /b and /c.
type machine struct {
	*testing.T
	mem    *vfs.MemFS
	reads  *faultfs.FS
	inject atomic.Pointer[func(errorfs.Op) error]
	room   map[string]uint64 // bytes for packs by directory; default: 100 MiB

	store  *Store
	disks  *Disks
	blocks int // number written
}

var threeDisks = []string{"/a", "/b", "/c"}

// onMachine runs a test with fake time. The repository is not open yet.
func onMachine(t *testing.T, test func(m *machine)) {
	synctest.Test(t, func(t *testing.T) {
		m := &machine{T: t, mem: vfs.NewCrashableMem(), room: map[string]uint64{}}
		for _, dir := range threeDisks {
			m.must(atomicfile.MakeDir(m.mem, dir))
		}
		defer m.close()
		test(m)
	})
}

func (m *machine) must(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

// sizedFS gives each directory a disk of its own.
type sizedFS struct {
	vfs.FS
	m *machine
}

func (f sizedFS) GetDiskUsage(dir string) (vfs.DiskUsage, error) {
	room, set := f.m.room[dir]
	if !set {
		room = 100 << 20
	}
	total := room + reserve.MinFree
	return vfs.DiskUsage{TotalBytes: total, AvailBytes: total - f.m.packBytes(dir)}, nil
}

func (m *machine) packBytes(dir string) (bytes uint64) {
	names, _ := m.mem.List(dir)
	for _, name := range names {
		if info, err := m.mem.Stat(dir + "/" + name); err == nil && strings.HasSuffix(name, diskset.PackSuffix) {
			bytes += uint64(info.Size())
		}
	}
	return bytes
}

// open starts or restarts the repository with the given setting.
func (m *machine) open(listed ...string) {
	m.Helper()
	m.close()
	m.reads = faultfs.New(errorfs.Wrap(faultfs.Clonable(m.mem), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if inject := m.inject.Load(); inject != nil {
			return (*inject)(op)
		}
		return nil
	})))
	fs := sizedFS{m.reads, m}
	m.must(diskset.Configure(fs, "/", "this repository", listed))
	hybrid := openTestHybrid(m.T, fs)
	corrupt, err := OpenCorruptBlocks(m.Context(), hybrid, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
	m.must(err)
	space := NewSpace("/", 0, 0, nil, nil)
	space.diskUsage = func(string) (free, total uint64, err error) { return 1 << 40, 1 << 40, nil }
	m.store = NewStore(hybrid, space, corrupt, true)
	m.disks = m.store.Disks()
	m.settle()
}

func (m *machine) close() {
	m.Helper()
	if m.store != nil {
		m.must(m.store.Close())
		m.store = nil
	}
}

// settle does what the disk monitor, the node and the tracker do every few seconds.
func (m *machine) settle() {
	m.Helper()
	m.disks.Check()
	synctest.Wait()
	m.must(errors.Join(m.disks.CheckFiles(m.Context()), m.disks.Reconcile(m.Context())))
	m.disks.Searched(m.disks.Loss())
}

// wait lets a minute pass.
func (m *machine) wait() {
	m.Helper()
	for range 30 {
		<-time.After(2 * time.Second)
		m.settle()
	}
}

func numbered(i int) (ds.Key, []byte) { return blockOf(fmt.Sprint("block", i), largeBlockSize) }

func (m *machine) put(i int) {
	m.Helper()
	key, data := numbered(i)
	m.must(m.store.Put(m.Context(), key, data))
}

func (m *machine) sync() { m.Helper(); m.must(m.store.Sync(m.Context(), ds.NewKey("/"))) }

// write stores n more blocks durably.
func (m *machine) write(n int) {
	m.Helper()
	for range n {
		m.put(m.blocks)
		m.blocks++
	}
	m.sync()
}

// absent returns the blocks that count as missing. Every other block must be intact.
func (m *machine) absent() (out []int) {
	m.Helper()
	for i := range m.blocks {
		key, want := numbered(i)
		got, err := m.store.Get(m.Context(), key)
		if has, _ := m.store.Has(m.Context(), key); IsMissing(err) && !has {
			out = append(out, i)
		} else if err != nil || !has || !bytes.Equal(got, want) {
			m.Fatalf("block %d reads %d bytes, %v; present: %t", i, len(got), err, has)
		}
	}
	return out
}

// expectLost checks how many blocks are missing, and that exactly those are recorded.
func (m *machine) expectLost(want int) []int {
	m.Helper()
	absent := m.absent()
	if recorded := len(m.store.Corrupt().List()); len(absent) != want || recorded != want {
		m.Fatalf("%d blocks are missing and %d recorded, want %d", len(absent), recorded, want)
	}
	return absent
}

func (m *machine) expect(dir string, want api.DiskState) api.Disk {
	m.Helper()
	all := m.disks.List()
	i := slices.IndexFunc(all, func(d api.Disk) bool { return d.Path == dir })
	if i < 0 || all[i].State != want {
		m.Fatalf("%s is not %s: %+v", dir, want, all)
	}
	return all[i]
}

func (m *machine) expectCode(err error, want api.Code) {
	m.Helper()
	if err == nil || api.CodeOf(err) != want {
		m.Fatalf("got %v, want %s", err, want)
	}
}

func (m *machine) expectEmpty(dir string) {
	m.Helper()
	if names, err := m.mem.List(dir); err != nil || len(names) > 0 {
		m.Fatalf("%s has %v, %v", dir, names, err)
	}
}

// unmount leaves an empty mount point. As after a lazy unmount, open files keep working.
func (m *machine) unmount(dir string) {
	m.Helper()
	m.must(errors.Join(m.mem.Rename(dir, "/away-"+dir[1:]), m.mem.MkdirAll(dir, 0o700)))
}

func (m *machine) mount(disk, at string) {
	m.Helper()
	m.must(errors.Join(m.mem.Remove(at), m.mem.Rename("/away-"+disk[1:], at)))
}

// failOn applies fail to the operations on a disk until heal is called.
func (m *machine) failOn(dir string, fail func(errorfs.Op) error) (heal func()) {
	m.inject.Store(new(func(op errorfs.Op) error {
		if op.Path == dir || strings.HasPrefix(op.Path, dir+"/") {
			return fail(op)
		}
		return nil
	}))
	return func() { m.inject.Store(nil) }
}

// hang blocks every operation on a disk until resume is called.
func (m *machine) hang(dir string) (resume func()) {
	resumed := make(chan struct{})
	m.failOn(dir, func(errorfs.Op) error { <-resumed; return nil })
	return func() { close(resumed); synctest.Wait() }
}

func failWrites(err error) func(errorfs.Op) error {
	return func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			return err
		}
		return nil
	}
}

func (m *machine) free() uint64 {
	m.Helper()
	m.store.space.Invalidate()
	free, err := m.store.space.Free(m.Context())
	m.must(err)
	return free
}

// Disks of different sizes fill evenly, and the capacity is their sum.
func TestDisksFillEvenly(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.room["/c"] = 200<<20 + reserve.MinFree // twice the size of the others
		m.open(threeDisks...)
		before := m.free()
		m.write(64)
		a, b, c := m.packBytes("/a"), m.packBytes("/b"), m.packBytes("/c")
		if a>>18 != 4 || b>>18 != 4 || c>>18 != 8 || m.packBytes(dbPath+packsSuffix) != 0 {
			t.Errorf("the disks have %d, %d and %d bytes", a, b, c)
		}
		if want := 400<<20 + uint64(reserve.MinFree); before != want || m.free() != want-a-b-c {
			t.Errorf("%d bytes were free, and %d are", before, m.free())
		}
	})
}

// An unmounted disk costs its blocks, also at start, gets no writes, and is used again on its return. (INV-DISK)
func TestDiskUnmounted(t *testing.T) {
	for _, notice := range []string{"check", "read", "restart"} {
		onMachine(t, func(m *machine) {
			m.open(threeDisks...)
			m.write(24)
			for range 2 { // a second loss is noticed too
				if notice == "restart" {
					m.close()
				}
				m.unmount("/b")
				if notice == "restart" {
					m.open(threeDisks...)
				} else if notice == "read" {
					m.absent()
					m.expect("/b", api.DiskMissing)
				}
				m.settle()
				m.expect("/b", api.DiskMissing)
				m.expectLost(8)
				if free := m.free(); free > 200<<20 {
					t.Errorf("%d bytes are free on two disks", free)
				}
				m.write(8)
				m.must(m.disks.store.CollectGarbage(m.Context()))
				m.wait()
				m.expectEmpty("/b")
				m.mount("/b", "/b")
				m.wait()
				m.expect("/b", api.DiskOK)
				m.expectLost(0)
			}
		})
	}
}

// Blocks that were fetched again while a disk was away become garbage on it, and nothing else does.
func TestDiskReturnsAfterRepair(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open(threeDisks...)
		m.write(24)
		m.unmount("/b")
		m.settle()
		for _, i := range m.expectLost(8)[:6] {
			m.put(i)
		}
		m.mount("/b", "/b")
		m.wait()
		m.must(m.disks.store.CollectGarbage(m.Context()))
		m.open(threeDisks...)
		m.expectLost(0)
		if bytes := m.packBytes("/a") + m.packBytes("/b") + m.packBytes("/c"); bytes/largeBlockSize != 24 {
			t.Errorf("the disks have %d bytes", bytes)
		}
	})
}

// Unsynced blocks on a disk that fails are reported as lost, and later writes go to the other disks.
func TestDiskFailsDuringWrites(t *testing.T) {
	faults := map[string]func(m *machine) (heal func()){
		"unmounted": func(m *machine) func() { m.unmount("/a"); return func() { m.mount("/a", "/a") } },
		"hung":      func(m *machine) func() { return m.hang("/a") },
		"errors":    func(m *machine) func() { return m.failOn("/a", failWrites(syscall.EIO)) },
	}
	for name, fail := range faults {
		for _, more := range []int{0, 6} { // a sync finds the fault, or a write
			t.Run(fmt.Sprint(name, more), func(t *testing.T) {
				onMachine(t, func(m *machine) {
					m.open(threeDisks...)
					m.write(1)
					m.put(1)
					m.blocks++
					heal, began := fail(m), time.Now()
					m.write(more)
					if took := time.Since(began); took > diskset.Deadline || m.disks.Losses() == 0 {
						t.Errorf("the write took %s, and %d losses are counted", took, m.disks.Losses())
					}
					lost := 2
					if name == "unmounted" && more > 0 {
						lost = 4 // the open pack took two more
					}
					m.wait()
					m.expectLost(lost)
					heal()
					m.wait()
					m.expect("/a", api.DiskOK)
					if absent := m.expectLost(lost - 1); slices.Contains(absent, 0) {
						t.Error("the synced block has not come back")
					}
				})
			})
		}
	}
}

// While a disk comes and goes among concurrent writes, reads and compactions, none of the writes or reads
// fails, and every block that was synced without a loss in between is there in the end. (INV-DISK)
func TestDiskComesAndGoesUnderLoad(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open(threeDisks...)
		var next atomic.Int64
		var acked sync.Map
		for round := range 4 {
			dir := threeDisks[round%3]
			var work errgroup.Group
			var unmount sync.Once
			for range 4 {
				work.Go(func() error {
					for step := range 6 {
						if step == 3 {
							unmount.Do(func() { m.unmount(dir) })
						}
						i, losses := int(next.Add(1)-1), m.disks.Losses()
						key, data := numbered(i)
						if err := errors.Join(m.store.Put(m.Context(), key, data), m.store.Sync(m.Context(), key)); err != nil {
							return err
						}
						acked.Store(i, m.disks.Losses() == losses)
						key, data = numbered(i / 2)
						if got, err := m.store.Get(m.Context(), key); !IsMissing(err) && !bytes.Equal(got, data) {
							return fmt.Errorf("block %d reads %d bytes, %v", i/2, len(got), err)
						}
						_ = m.disks.store.CollectGarbage(m.Context()) // it fails if it meets the loss
					}
					return nil
				})
			}
			m.must(work.Wait())
			m.settle()
			m.mount(dir, dir)
			m.wait()
		}
		m.blocks = int(next.Load())
		for _, i := range m.absent() {
			if was, _ := acked.Load(i); was == true {
				t.Errorf("block %d was synced and is missing", i)
			}
		}
	})
}

// Only the first read of a hung disk waits, and the repository opens and closes while it hangs.
func TestDiskHangs(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open(threeDisks...)
		m.write(24)
		resume, began := m.hang("/b"), time.Now()
		defer resume()
		if absent := m.absent(); len(absent) != 8 || time.Since(began) != diskset.Deadline {
			t.Errorf("%v are missing after %s", absent, time.Since(began))
		}
		m.open(threeDisks...)
		m.expect("/b", api.DiskFailed)
		m.expectLost(8)
	})
}

// A bad sector costs one block, and a disk on which every read fails is fenced.
func TestDiskReadErrors(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open(threeDisks...)
		m.write(72)
		onB := func(path string) bool {
			return strings.HasPrefix(path, "/b/") && strings.HasSuffix(path, diskset.PackSuffix)
		}
		m.reads.Set(faultfs.Plan{Kind: faultfs.EIO, Match: onB, Lasting: true})
		m.expectLost(1)
		m.expect("/b", api.DiskOK)
		m.reads.Set(faultfs.Plan{Kind: faultfs.EIO, Match: onB, Count: -1})
		m.absent()
		m.expect("/b", api.DiskFailed)
		m.settle()
		if m.expectLost(24); len(m.disks.Corrupt()) > 0 {
			m.Errorf("%d blocks of the fenced disk would start a quick scrub", len(m.disks.Corrupt()))
		}
	})
}

// A disk that is full or read-only keeps serving its blocks, and a read-only one can be retired.
func TestDiskRejectsWrites(t *testing.T) {
	for _, cause := range []error{syscall.ENOSPC, syscall.EROFS} {
		onMachine(t, func(m *machine) {
			m.open(threeDisks...)
			m.write(12)
			m.failOn("/a", failWrites(cause))
			m.write(12)
			m.wait()
			m.expectLost(0)
			if cause == syscall.EROFS {
				m.expect("/a", api.DiskReadOnly)
				m.must(errors.Join(m.disks.Retire("/a", false), m.disks.MoveRetiring(m.Context())))
				m.expect("/a", api.DiskRetired)
				m.expectLost(0)
			}
		})
	}
}

// A stalled disk that does not return is lost after its grace, or when it is given up. Until then its
// loss is open, but nothing is scanned or recorded.
func TestStalledDiskIsLostAfterGrace(t *testing.T) {
	for _, givenUp := range []bool{false, true} {
		onMachine(t, func(m *machine) {
			m.open(threeDisks...)
			m.write(24)
			defer m.hang("/b")()
			m.absent()
			var reconcile errgroup.Group
			reconcile.Go(func() error { return m.disks.Reconcile(m.Context()) })
			began, want := time.Now(), diskset.StallGrace
			<-time.After(time.Minute - time.Millisecond)
			if loss := m.disks.Loss(); !loss.Open() || loss.ID != "" || m.store.IndexScans() > 0 || len(m.store.Corrupt().List()) > 0 {
				m.Errorf("the loss is %+v after %d scans", loss, m.store.IndexScans())
			}
			if givenUp {
				m.must(m.disks.Retire("/b", true))
				want = time.Minute
			}
			m.must(reconcile.Wait())
			if m.expectLost(8); time.Since(began) != want || m.disks.Loss().ID == "" {
				m.Errorf("the loss is %+v after %s", m.disks.Loss(), time.Since(began))
			}
		})
	}
}

// A search does not end a loss that began after it, even of the same disk.
func TestSecondLossDuringSearch(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open(threeDisks...)
		m.write(24)
		lose := func() {
			m.unmount("/b")
			m.disks.Check()
			synctest.Wait()
			m.must(m.disks.Reconcile(m.Context()))
		}
		lose()
		first := m.disks.Loss()
		m.mount("/b", "/b")
		m.must(m.disks.Use(m.Context(), "/b"))
		lose()
		if m.disks.Searched(first); m.disks.Loss().ID == "" || m.disks.Loss() == first {
			m.Errorf("the loss was %+v, and is %+v", first, m.disks.Loss())
		}
	})
}

// A mistyped or removed entry loses nothing, and disks may swap or change their paths.
func TestDiskSettingChanges(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open(threeDisks...)
		m.write(24)
		onC := m.packBytes("/c")
		m.open("/a", "/b", "/typo")
		m.expect("/typo", api.DiskMissing)
		m.expect("/c", api.DiskUnlisted)
		m.write(12)
		if _, err := m.mem.Stat("/typo"); err == nil || m.packBytes("/c") != onC {
			t.Error("the mistyped directory was created, or the unlisted one written")
		}
		m.open()
		m.write(4)
		m.expectLost(0)
		m.close()
		for _, dir := range threeDisks {
			m.unmount(dir)
		}
		m.must(m.mem.MkdirAll("/d", 0o700))
		m.mount("/a", "/b")
		m.mount("/b", "/a")
		m.mount("/c", "/d")
		m.open("/a", "/b", "/d")
		m.expectLost(0)
		if all := m.disks.List(); len(all) != 4 || slices.ContainsFunc(all, func(d api.Disk) bool { return d.State != api.DiskOK }) {
			t.Errorf("the disks are %+v", all)
		}
	})
}

// A directory with another peer's marker or with other files is left as it is.
func TestDiskRefused(t *testing.T) {
	for name, content := range map[string]string{
		diskset.MarkerFile: `{"repository": "another", "disk": "x"}`, "photo.jpg": "", "0000000000000001.car": "",
	} {
		onMachine(t, func(m *machine) {
			m.must(atomicfile.Replace(m.mem, "/a/"+name, []byte(content)))
			m.open("/a")
			m.expect("/a", api.DiskRefused)
			key, data := numbered(0)
			m.expectCode(m.store.Put(m.Context(), key, data), api.CodeNoSpace)
			if !strings.HasSuffix(name, diskset.PackSuffix) {
				m.expectCode(m.disks.Use(m.Context(), "/a"), api.CodeConflict)
			}
			m.must(m.mem.Remove("/a/" + name))
			m.expectEmpty("/a")
		})
	}
}

// An empty replacement is used only on request, and a dead disk can be given up.
func TestDiskReplaced(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open(threeDisks...)
		m.write(24)
		m.unmount("/b")
		m.unmount("/c")
		m.wait()
		m.expectCode(m.disks.Retire("/c", false), api.CodeConflict)
		m.expectCode(m.disks.Use(m.Context(), "/d"), api.CodeNotFound)
		m.must(errors.Join(m.disks.Use(m.Context(), "/b/"), m.disks.Retire("/c", true)))
		for _, i := range m.expectLost(16) {
			m.put(i)
		}
		m.open(threeDisks...)
		m.expectLost(0)
		m.expect("/c", api.DiskRetired)
		if m.expect("/b", api.DiskOK).PackBytes == 0 {
			t.Error("the replacement is not used")
		}
	})
}

// After the loss of the database all disks are indexed again, and one that was absent then is
// indexed on its return instead of being collected as garbage.
func TestDisksAfterDatabaseLoss(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open(threeDisks...)
		m.write(24)
		m.close()
		m.must(m.mem.RemoveAll(dbPath))
		m.unmount("/b")
		m.open(threeDisks...)
		if absent := m.absent(); len(absent) != 8 {
			t.Errorf("%v are missing", absent)
		}
		m.expectEmpty("/b")
		m.mount("/b", "/b")
		m.wait()
		m.must(m.disks.store.CollectGarbage(m.Context()))
		m.expectLost(0)
	})
}

// Packs move from the repository to the disks and back, after which no trace of the disks is left.
func TestDisksRetired(t *testing.T) {
	onMachine(t, func(m *machine) {
		const own = dbPath + packsSuffix
		retire := func(dir string) {
			m.Helper()
			m.must(errors.Join(m.disks.Retire(dir, false), m.disks.MoveRetiring(m.Context())))
			synctest.Wait()
			m.expectLost(0)
			if m.packBytes(dir) > 0 || m.disks.Losses() > 0 {
				m.Errorf("%s has %d bytes, and %d losses are counted", dir, m.packBytes(dir), m.disks.Losses())
			}
		}
		m.open()
		m.write(10)
		m.expectCode(m.disks.Retire(own, false), api.CodeInvalid)
		m.open("/a", "/b")
		retire(own)
		m.must(errors.Join(m.disks.Retire("/a", false), m.disks.Use(m.Context(), "/a"), m.disks.MoveRetiring(m.Context())))
		m.expect("/a", api.DiskOK)
		retire("/a")
		m.open("/a", "/b")
		m.expect("/a", api.DiskRetired)
		m.expectEmpty("/a")
		m.expectCode(m.disks.Retire("/b", false), api.CodeNoSpace)
		m.open()
		retire("/b")
		if _, err := m.mem.Stat("/" + diskset.RegistryFile); err == nil {
			t.Error("the list of disks is still there")
		}
	})
}

func TestRetirementNeedsSpace(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.room["/a"], m.room["/b"] = 1<<20, 1<<20
		m.open("/a", "/b")
		m.write(24)
		m.expectCode(m.disks.Retire("/a", false), api.CodeNoSpace)
		m.expect("/a", api.DiskOK)
	})
}

// An unreadable block keeps its disk from being retired until the block has been fetched again.
func TestRetirementWaitsForRepair(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open(threeDisks...)
		m.write(24)
		m.reads.Set(faultfs.Plan{Kind: faultfs.EIO, Match: func(path string) bool { return strings.HasSuffix(path, diskset.PackSuffix) }, Lasting: true})
		m.must(m.disks.Retire("/a", false))
		if err := m.disks.MoveRetiring(m.Context()); err == nil || m.expect("/a", api.DiskRetiring).Detail == "" {
			t.Fatalf("the retirement ends with %v", err)
		}
		m.put(m.expectLost(1)[0])
		m.must(m.disks.MoveRetiring(m.Context()))
		m.expect("/a", api.DiskRetired)
		m.expectLost(0)
	})
}

// A pack stays if the disk that got its copy fails before the copy is durable.
func TestRetirementLosesItsTarget(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open("/a")
		m.write(4)
		m.open(threeDisks...)
		m.must(m.disks.Retire("/a", false))
		m.failOn("/b", func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileSyncData {
				return syscall.EIO
			}
			return nil
		})
		if err := m.disks.MoveRetiring(m.Context()); err == nil {
			t.Error("the first attempt succeeds")
		}
		m.settle()
		m.expectLost(0)
		m.must(m.disks.MoveRetiring(m.Context()))
		m.expect("/a", api.DiskRetired)
		m.expectLost(0)
	})
}

// A power cut at any point of a retirement loses no block, and the retirement continues.
func TestRetirementSurvivesPowerCuts(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open("/a", "/b")
		m.write(12)
		m.must(m.disks.Retire("/a", false))
		cuts := make(chan *vfs.MemFS, 1000)
		m.inject.Store(new(func(op errorfs.Op) error {
			if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && op.Kind != errorfs.OpFileWriteAt {
				seed := uint64(len(cuts))
				cuts <- m.mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: int(seed % 3 * 50), RNG: rand.New(rand.NewPCG(seed, 1))})
			}
			return nil
		}))
		m.must(m.disks.MoveRetiring(m.Context()))
		synctest.Wait()
		m.inject.Store(nil)
		if len(cuts) < 10 {
			t.Fatalf("only %d points were tried", len(cuts))
		}
		for len(cuts) > 0 {
			m.close()
			m.mem = <-cuts
			m.open("/a", "/b")
			m.expectLost(0)
			m.must(m.disks.MoveRetiring(m.Context()))
			m.expect("/a", api.DiskRetired)
			m.expectLost(0)
		}
	})
}

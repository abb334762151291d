package blockrepo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/testing/faultfs"
)

// closedRepo is a repository with two generations of records, in tables, blob files, a pack and the log.
type closedRepo struct {
	t      *testing.T
	fs     *vfs.MemFS
	values map[ds.Key][]byte // nil for a deleted key
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newClosedRepo(t *testing.T) *closedRepo {
	t.Helper()
	r := &closedRepo{t: t, fs: vfs.NewCrashableMem(), values: map[ds.Key][]byte{}}
	ctx, source, s := t.Context(), rand.NewChaCha8([32]byte{41}), openTestHybrid(t, r.fs)
	s.limits.PackBytes = 64 << 20 // so that the small blocks are too few to be moved to a pack
	put := func(key ds.Key, value []byte) {
		r.values[key] = value
		must(t, s.Put(ctx, key, value))
	}
	putBlocks := func(count, size int, hash uint64) {
		for range count {
			data := make([]byte, size)
			_, _ = source.Read(data) // never fails
			c, err := cid.V1Builder{Codec: cid.Raw, MhType: hash}.Sum(data)
			must(t, err)
			put(Key(c), data)
		}
	}
	must(t, atomicfile.Replace(r.fs, r.fs.PathJoin(r.fs.PathDir(dbPath), "datastore_spec"), fmt.Appendf(nil, `{"type":"pebbleds","path":%q}`, r.fs.PathBase(dbPath))))
	putBlocks(2, largeBlockSize, multihash.SHA2_256)
	putBlocks(200, 300, multihash.SHA2_256)
	putBlocks(12, 5000, multihash.SHA2_256)
	putBlocks(2, 5000, multihash.SHA2_512)
	for _, name := range []string{"/ipns/kept", "/ipns/changed", "/ipns/deleted"} {
		put(ds.NewKey(name), []byte("first"))
	}
	must(t, errors.Join(s.Put(ctx, RepoIDKey, []byte("A")), s.db.DB.Flush()))
	put(ds.NewKey("/ipns/changed"), []byte("second"))
	r.values[ds.NewKey("/ipns/deleted")] = nil
	must(t, s.Delete(ctx, ds.NewKey("/ipns/deleted")))
	putBlocks(20, 300, multihash.SHA2_256)
	must(t, s.Sync(ctx, RepoIDKey))
	putBlocks(1, 300, multihash.SHA2_256)
	must(t, s.Sync(ctx, RepoIDKey))
	killed := r.clone(t) // closing would flush the log
	must(t, s.Close())
	logs, err := database{killed.fs, dbPath}.dataFiles(logKind)
	must(t, err)
	for _, reusable := range logs[:len(logs)-1] { // would make up for any loss in the tables
		must(t, killed.fs.Remove(killed.fs.PathJoin(dbPath, reusable.name)))
	}
	must(t, atomicfile.SyncDir(killed.fs, dbPath))
	return killed
}

func (r *closedRepo) clone(t *testing.T) *closedRepo {
	return &closedRepo{t, r.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))}), r.values}
}

// file returns the path of the last file of the database whose name contains part.
func (r *closedRepo) file(part string) string {
	names, err := r.fs.List(dbPath)
	must(r.t, err)
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.Contains(name, part) })
	if len(names) == 0 {
		r.t.Fatalf("no file is named %s", part)
	}
	return r.fs.PathJoin(dbPath, slices.Max(names))
}

// corrupt applies one of faultfs.Losses, or overwrites the file or its end.
func (r *closedRepo) corrupt(path, loss string) {
	switch loss {
	case "garbage":
		must(r.t, atomicfile.Create(r.fs, path, []byte("\x01garbage")))
	case "footer":
		data, err := atomicfile.Read(r.fs, path)
		must(r.t, err)
		clear(data[len(data)-30:])
		must(r.t, atomicfile.Create(r.fs, path, data))
	default:
		_, err := faultfs.Lose(r.fs, path, loss)
		must(r.t, err)
	}
	must(r.t, atomicfile.SyncDir(r.fs, r.fs.PathDir(path)))
}

func newTestRecovery(fs vfs.FS) *Recovery {
	return NewRecovery(fs, fs.PathDir(dbPath), slog.New(slog.DiscardHandler))
}

func (r *closedRepo) recover(want bool) *Recovery {
	r.t.Helper()
	recovery := newTestRecovery(r.fs)
	if rebuilt, err := recovery.Run(r.t.Context()); err != nil || rebuilt != want {
		r.t.Fatalf("rebuilt is %t, %v", rebuilt, err)
	}
	return recovery
}

// lost returns how many keys are missing, and whether the repository has its ID. No key may have a
// wrong value or be unreadable, and no large block may be missing.
func (r *closedRepo) lost() (lost int, hasID bool) {
	r.t.Helper()
	s := openTestHybrid(r.t, r.fs)
	defer s.Close()
	for key, want := range r.values {
		got, err := s.Get(r.t.Context(), key)
		switch {
		case errors.Is(err, ds.ErrNotFound) && want == nil:
		case errors.Is(err, ds.ErrNotFound) && len(want) < largeBlockSize:
			lost++
		case err != nil || !bytes.Equal(got, want):
			r.t.Errorf("%s is %.20q, %v", key, got, err)
		}
	}
	_, err := s.Get(r.t.Context(), RepoIDKey)
	return lost, err == nil
}

// readAll reads every key, as a peer does sooner or later.
func (r *closedRepo) readAll(fs vfs.FS) {
	s, err := openStore(fs, dbPath, 0)
	must(r.t, err)
	for key := range r.values {
		_, _ = s.Get(r.t.Context(), key)
	}
	must(r.t, s.Close())
}

func (r *closedRepo) contents(dir string) map[string]string {
	files := map[string]string{}
	names, err := r.fs.List(dir)
	must(r.t, err)
	for _, name := range names {
		if data, err := atomicfile.Read(r.fs, r.fs.PathJoin(dir, name)); err == nil && name != lockFile {
			files[name] = string(data)
		}
	}
	return files
}

// expectAside checks that there was one rebuild, and that it kept the given files.
func (r *closedRepo) expectAside(recovery *Recovery, files map[string]string) {
	r.t.Helper()
	if len(recovery.reports) != 1 {
		r.t.Fatalf("the reports are %+v", recovery.reports)
	}
	aside := r.contents(recovery.reports[0].dir)
	for name, data := range files {
		if got, ok := aside[name]; !ok || got != data {
			r.t.Errorf("%s was not kept", name)
		}
	}
}

// Each kind of corruption leads to one rebuild, which loses only what is unreadable. (INV-BYTES)
func TestRebuild(t *testing.T) {
	intact := newClosedRepo(t)
	for _, test := range []struct {
		file, loss string
		maxLost    int
	}{
		{".sst", "footer", 0}, {".sst", "first half", 120}, {".sst", "one bit", 15}, {".sst", "gone", 203}, {".sst", "empty", 203},
		{".blob", "footer", 0}, {".blob", "first half", 8}, {".blob", "gone", 14},
		{".log", "one bit", 1},
		{"MANIFEST", "gone", 0}, {"MANIFEST", "empty", 0}, {"MANIFEST", "first half", 0}, {"MANIFEST", "one bit", 0}, {"MANIFEST", "footer", 0},
		{"marker.manifest", "gone", 0}, {"marker.format", "gone", 0}, {"OPTIONS", "garbage", 0},
	} {
		t.Run(test.file+" "+test.loss, func(t *testing.T) {
			r := intact.clone(t)
			file := r.file(test.file)
			if test.file == "MANIFEST" {
				r.readAll(r.fs) // flushes the log, so that only the manifest leads to its records
				desc, err := pebble.Peek(dbPath, r.fs)
				must(t, err)
				file = desc.ManifestFilename
			}
			r.corrupt(file, test.loss)
			if test.file == ".sst" && test.loss == "one bit" {
				r.recover(false)
				r.readAll(r.fs)
			}
			before := r.contents(dbPath)
			recovery := r.recover(true)
			r.expectAside(recovery, before)
			if lost, hasID := r.lost(); lost > test.maxLost || hasID {
				t.Errorf("%d keys are lost, want at most %d; the ID is kept: %t", lost, test.maxLost, hasID)
			}
			found := r.recover(false).Conditions()
			if len(found) != 1 || found[0].Name != api.AlertDamage || !strings.Contains(found[0].Remedy, recovery.reports[0].dir) {
				t.Errorf("after a restart the alerts are %+v", found)
			}
			must(t, r.fs.RemoveAll(recovery.reports[0].dir))
			if found := recovery.Conditions(); len(found) > 0 {
				t.Errorf("without the old files the alerts are %+v", found)
			}
		})
	}
}

func TestRebuildLegacyDatabase(t *testing.T) {
	r := newClosedRepo(t)
	legacy, err := openStore(r.fs, dbPath+legacySuffix, 0)
	must(t, err)
	b := rawBlock(t, bytes.Repeat([]byte("old"), largeBlockSize))
	r.values[Key(b.Cid())] = b.RawData()
	must(t, errors.Join(legacy.Put(t.Context(), Key(b.Cid()), b.RawData()), legacy.DB.Flush(), legacy.Close()))
	s := openTestHybrid(t, r.fs)
	must(t, errors.Join(s.Put(t.Context(), RepoIDKey, []byte("B")), s.Close()))
	tables, err := database{r.fs, dbPath + legacySuffix}.dataFiles(tableKind)
	must(t, err)
	r.corrupt(r.fs.PathJoin(dbPath+legacySuffix, tables[0].name), "gone")
	r.recover(true)
	if lost, hasID := r.lost(); lost > 0 || hasID {
		t.Errorf("%d keys are lost; the ID is kept: %t", lost, hasID)
	}
}

// A table that Kubo wrote in the row format is salvaged too.
func TestRebuildRowFormat(t *testing.T) {
	r := newClosedRepo(t)
	must(t, r.fs.RemoveAll(dbPath))
	db, err := pebble.Open(dbPath, &pebble.Options{FS: r.fs, FormatMajorVersion: pebble.FormatMinSupported, Logger: quietLogger{}})
	must(t, err)
	for key, value := range r.values {
		if value != nil {
			must(t, db.Set(key.Bytes(), value, pebble.NoSync))
		}
	}
	must(t, errors.Join(db.Flush(), db.Close()))
	r.recover(false)
	r.corrupt(r.file("marker.manifest"), "gone")
	r.recover(true)
	if lost, _ := r.lost(); lost > 0 {
		t.Errorf("%d keys are lost", lost)
	}
}

// badSector fails every read of one sector of a file.
type badSector struct {
	vfs.FS
	path string
}

type badSectorFile struct {
	vfs.File
	path string
}

func (b badSector) Open(path string, options ...vfs.OpenOption) (vfs.File, error) {
	file, err := b.FS.Open(path, options...)
	if err == nil && path == b.path {
		file = badSectorFile{file, path}
	}
	return file, err
}

func (f badSectorFile) ReadAt(to []byte, at int64) (int, error) {
	if at < 3*4096 && at+int64(len(to)) > 2*4096 {
		return 0, &os.PathError{Op: "read", Path: f.path, Err: syscall.EIO}
	}
	return f.File.ReadAt(to, at)
}

// A bad sector that a scan finds is corruption, and costs only the blocks near it.
func TestRebuildAfterBadSector(t *testing.T) {
	r := newClosedRepo(t)
	fs := badSector{r.fs, r.file(".sst")}
	s := openTestHybrid(t, fs)
	var err error
	for _, err = range Scan(t.Context(), s, query.Query{Prefix: "/blocks"}) {
	}
	if must(t, s.Close()); err == nil {
		t.Fatal("the scan succeeds")
	}
	if rebuilt, err := newTestRecovery(fs).Run(t.Context()); !rebuilt {
		t.Fatal("there is no rebuild", err)
	}
	if lost, _ := r.lost(); lost == 0 || lost > 30 {
		t.Errorf("%d keys are lost", lost)
	}
}

// A crash before any write of a rebuild leaves a state from which the next start completes it.
func TestRebuildWithCrashes(t *testing.T) {
	r := newClosedRepo(t)
	r.corrupt(r.file(".sst"), "footer")
	before, rng := r.contents(dbPath), rand.New(rand.NewPCG(4, 1))
	var mu sync.Mutex
	var crashes []*vfs.MemFS
	fs := errorfs.Wrap(faultfs.Clonable(r.fs), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && op.Kind != errorfs.OpFileClose {
			mu.Lock()
			defer mu.Unlock()
			for _, unsynced := range []int{0, 50, 100} {
				// While the new database is being written, a sample is enough.
				if !strings.Contains(op.Path, buildingDir+"/") || rng.IntN(40) == 0 {
					crashes = append(crashes, r.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: unsynced, RNG: rng}))
				}
			}
		}
		return nil
	}))
	if rebuilt, err := newTestRecovery(fs).Run(t.Context()); !rebuilt || len(crashes) < 60 {
		t.Fatalf("rebuilt is %t, %v, with %d crashes", rebuilt, err, len(crashes))
	}
	for i, disk := range crashes {
		after, recovery := &closedRepo{t, disk, r.values}, newTestRecovery(disk)
		if _, err := recovery.Run(t.Context()); err != nil {
			t.Fatalf("crash %d: %v", i, err)
		}
		after.expectAside(recovery, before)
		if lost, hasID := after.lost(); lost > 0 || hasID {
			t.Fatalf("crash %d: %d keys are lost; the ID is kept: %t", i, lost, hasID)
		}
	}
}

// What a power cut leaves of an intact database is not corruption.
func TestNoRebuildAfterPowerCut(t *testing.T) {
	r, rng := newClosedRepo(t), rand.New(rand.NewPCG(4, 2))
	var mu sync.Mutex
	var crashes []*vfs.MemFS
	power := &outage{disk: r.fs, rng: rng}
	s := openTestHybrid(t, errorfs.Wrap(faultfs.Clonable(r.fs), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData {
			mu.Lock()
			defer mu.Unlock()
			crashes = append(crashes, power.crash(), power.crash())
		}
		return nil
	})))
	for round := range 4 {
		for i := range 24 {
			key, value := blockOf(fmt.Sprint(round, "-", i), 500*i)
			must(t, s.Put(t.Context(), key, value))
			if i%8 == 0 {
				must(t, s.Sync(t.Context(), key))
			}
		}
		must(t, s.db.DB.Flush())
	}
	must(t, errors.Join(s.db.CollectGarbage(t.Context()), s.Close()))
	for i, disk := range crashes {
		recovery := newTestRecovery(disk)
		if rebuilt, err := recovery.Run(t.Context()); rebuilt || err != nil {
			t.Errorf("crash %d of %d: %v, %+v", i, len(crashes), err, recovery.reports)
		}
	}
}

// fullDisk reports that there is no free space.
type fullDisk struct{ vfs.FS }

func (fullDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{TotalBytes: 1 << 30}, nil
}

// A fault that is not in the files causes no rebuild, whichever operation it hits.
func TestNoRebuildWithoutCorruption(t *testing.T) {
	r := newClosedRepo(t)
	before := r.contents(dbPath)
	expect := func(what string, fs vfs.FS) error {
		t.Helper()
		rebuilt, err := newTestRecovery(fs).Run(t.Context())
		if rebuilt || fmt.Sprint(r.contents(dbPath)) != fmt.Sprint(before) {
			t.Fatalf("%s: rebuilt is %t, %v, or a file has changed", what, rebuilt, err)
		}
		return err
	}
	for _, kind := range faultfs.Kinds {
		for after, hits := 0, 1; hits > 0; after++ {
			fs := faultfs.New(r.fs)
			fs.Set(faultfs.Plan{Kind: kind, After: after, Seed: uint64(after)})
			_ = expect(fmt.Sprint(kind, " after ", after), fs)
			_, hits = fs.Counts()
		}
	}
	for _, errno := range []syscall.Errno{syscall.EACCES, syscall.EMFILE, syscall.EIO, syscall.ENOSPC} {
		for _, file := range []string{".sst", ".blob", ".log", "MANIFEST", "OPTIONS", lockFile} {
			if expect(file, errorfs.Wrap(r.fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
				if strings.Contains(op.Path, file) && op.Kind != errorfs.OpFileClose {
					return errno
				}
				return nil
			}))) == nil {
				t.Errorf("%v on %s is not reported", errno, file)
			}
		}
	}
	lock, err := pebble.LockDirectory(dbPath, r.fs)
	must(t, err)
	if expect("locked", r.fs) == nil {
		t.Error("a held lock is not reported")
	}
	must(t, lock.Close())
	marker := r.file("marker.format")
	must(t, r.fs.Rename(marker, marker[:strings.LastIndex(marker, ".")]+".999"))
	r.corrupt(r.file(".sst"), "footer")
	if before = r.contents(dbPath); expect("newer", r.fs) == nil {
		t.Error("a newer format is not reported")
	}
}

// Without space, or after a failed write, the old files stay in place. The database stays in use if it opens.
func TestRebuildWithoutSpace(t *testing.T) {
	intact := newClosedRepo(t)
	for name, wrap := range map[string]func(vfs.FS) vfs.FS{
		"known": func(fs vfs.FS) vfs.FS { return fullDisk{fs} },
		"sudden": func(fs vfs.FS) vfs.FS {
			return errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
				if op.Kind == errorfs.OpFileWrite && strings.HasSuffix(op.Path, ".sst") {
					return syscall.ENOSPC
				}
				return nil
			}))
		},
	} {
		for loss, opens := range map[string]bool{"footer": true, "gone": false} {
			r := intact.clone(t)
			r.corrupt(r.file(".sst"), loss)
			before, recovery := r.contents(dbPath), newTestRecovery(wrap(r.fs))
			rebuilt, err := recovery.Run(t.Context())
			if opens {
				must(t, err)
				if err = recovery.Refused(); len(recovery.Conditions()) != 1 {
					t.Errorf("%s, %s: the alerts are %+v", name, loss, recovery.Conditions())
				}
			}
			if rebuilt || api.CodeOf(err) != api.CodeNoSpace || fmt.Sprint(r.contents(dbPath)) != fmt.Sprint(before) {
				t.Errorf("%s, %s: rebuilt is %t, %v, or a file has changed", name, loss, rebuilt, err)
			}
			r.recover(true)
		}
	}
}

func TestRebuildLimit(t *testing.T) {
	r := newClosedRepo(t)
	for i := range maxDailyRebuilds {
		must(t, r.fs.MkdirAll(r.fs.PathJoin(dbPath, report{Time: time.Now().Add(-time.Duration(i) * time.Hour)}.asideName()), 0o700))
	}
	r.corrupt(r.file(".sst"), "gone")
	if _, err := newTestRecovery(r.fs).Run(t.Context()); err == nil || !strings.Contains(err.Error(), "3 times within a day") {
		t.Errorf("the fourth rebuild ends with %v", err)
	}
	must(t, database{r.fs, dbPath}.checkRebuildable(time.Now().Add(23*time.Hour)))
	must(t, database{r.fs, dbPath}.checkRebuildable(time.Now().AddDate(-1, 0, 0))) // the clock was a year ahead
}

// Watch ends only for a reported file that is corrupt, and only if a restart would rebuild the database.
func TestWatchSuspects(t *testing.T) {
	intact := newClosedRepo(t)
	for _, test := range []struct {
		file, loss  string
		full, stops bool
		alerts      int
	}{{".sst", "", false, false, 0}, {".sst", "one bit", false, true, 0}, {".blob", "one bit", false, true, 0},
		{".sst", "gone", false, true, 0}, {".sst", "one bit", true, false, 1}} {
		r := intact.clone(t)
		recovery, file := r.recover(false), r.file(test.file)
		if test.full {
			recovery.databases[0].fs = fullDisk{r.fs}
		}
		if test.loss != "" {
			r.corrupt(file, test.loss)
		}
		(&suspects{database: database{r.fs, dbPath}}).report(file)
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := recovery.Watch(ctx); (err != nil) != test.stops || len(recovery.Conditions()) != test.alerts {
				t.Errorf("%+v: %v, with the alerts %+v", test, err, recovery.Conditions())
			}
		})
		r.recover(test.loss != "")
		if lost, _ := r.lost(); test.file == ".blob" && lost != 1 {
			t.Errorf("one bit costs %d blocks", lost)
		}
	}
}

func TestReleaseGC(t *testing.T) {
	r := newClosedRepo(t)
	r.corrupt(r.file(".sst"), "footer")
	recovery, later := r.recover(true), time.Now().Add(gcGrace)
	waiting, restored := func(time.Time) error { return errors.New("a pin is missing") }, func(time.Time) error { return nil }
	if recovery.ReleaseGC(time.Now(), restored) == nil || recovery.ReleaseGC(later, waiting) == nil || r.recover(false).ReleaseGC(later, waiting) == nil {
		t.Error("GC does not wait")
	}
	must(t, recovery.ReleaseGC(later, restored))
	must(t, r.recover(false).ReleaseGC(later, waiting))
}

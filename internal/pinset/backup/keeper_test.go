package backup_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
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

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/state"
)

// fakeSource is a pinset of test pins. Every change takes one log index.
type fakeSource struct {
	mu      sync.Mutex
	pins    int
	index   uint64
	changed uint64 // index of the last change
	cluster string
	tenants backup.Tenants
	hold    chan struct{} // if set, Dump blocks until it is closed
}

func (s *fakeSource) set(pins int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.index++
	s.pins, s.changed = pins, s.index
}

// idle applies an entry that changes no pin.
func (s *fakeSource) idle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.index++
}

func (s *fakeSource) ClusterID() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cluster
}

func (s *fakeSource) Changes(since uint64) ([]api.Change, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed > since {
		return []api.Change{{Index: s.changed}}, true
	}
	return nil, since <= s.index
}

func (s *fakeSource) DumpAll(_ context.Context, _ time.Time, to state.Dumper) error {
	if s.hold != nil {
		<-s.hold
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if to.Begin != nil {
		if err := to.Begin(s.index); err != nil {
			return err
		}
	}
	err := s.tenants.Each(func(record backup.Record) error {
		if record.Token != nil {
			return to.Token(*record.Token)
		}
		return to.Namespace(record.Namespace.Namespace, record.Namespace.Days)
	})
	if err != nil || to.Pin == nil {
		return err
	}
	for i := range s.pins {
		pin := testPins()[2]
		pin.Cid = testCid(i)
		if err := to.Pin(pin, nil); err != nil {
			return err
		}
	}
	return nil
}

// runKeeper runs a Keeper until stop is called.
func runKeeper(t *testing.T, fs vfs.FS, source backup.Source, log io.Writer) (stop func()) {
	t.Helper()
	k, err := backup.NewKeeper(backup.KeeperConfig{Dir: "backups", Interval: time.Hour, Keep: 3}, source, fs,
		slog.New(slog.NewTextHandler(log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- k.Run(ctx) }()
	return func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

// readBackups returns the names and pin counts of the backups, oldest first.
func readBackups(t *testing.T, fs vfs.FS) (names []string, pins []int) {
	t.Helper()
	names, err := fs.List("backups")
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(names) // names sort by time
	for _, name := range names {
		file, err := fs.Open("backups/" + name)
		if err != nil {
			t.Fatal(err)
		}
		data, err := io.ReadAll(file)
		if err = errors.Join(err, file.Close()); err != nil {
			t.Fatal(err)
		}
		got, _, err := read(data, backup.Rules{})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		pins = append(pins, len(got))
	}
	return names, pins
}

func wantPins(t *testing.T, fs vfs.FS, want ...int) {
	t.Helper()
	names, got := readBackups(t, fs)
	if len(got) != len(want) {
		t.Fatalf("backups %v hold %v pins, want %v", names, got, want)
	}
	for i := range got {
		if got[i] != want[i] {
			t.Fatalf("backups %v hold %v pins, want %v", names, got, want)
		}
	}
}

func advance(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestScheduledBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, source := vfs.NewMem(), &fakeSource{cluster: "0123456789abcdef"}
		source.set(1)
		stop := runKeeper(t, fs, source, io.Discard)
		synctest.Wait()
		wantPins(t, fs, 1) // the first is immediate
		source.idle()
		advance(90 * time.Minute)
		wantPins(t, fs, 1) // nothing has changed
		source.set(2)
		advance(time.Hour)
		wantPins(t, fs, 1, 2)
		stop()

		source.set(3)
		stop = runKeeper(t, fs, source, io.Discard)
		advance(time.Minute)
		wantPins(t, fs, 1, 2) // a restart does not make one early
		advance(time.Hour)
		wantPins(t, fs, 1, 2, 3)
		source.set(4)
		advance(time.Hour)
		wantPins(t, fs, 2, 3, 4) // three are kept
		stop()

		names, _ := readBackups(t, fs)
		if want := "pins-01234567-20000101T040000Z-5-4.ndjson.gz"; names[2] != want {
			t.Errorf("named %s, want %s", names[2], want)
		}
		// The backups of another cluster in the same directory are ignored, even with a higher index.
		other := &fakeSource{cluster: "fedcba9876543210", index: 1}
		other.set(9)
		stop = runKeeper(t, fs, other, io.Discard)
		advance(time.Minute)
		stop()
		if names, _ := readBackups(t, fs); len(names) != 4 {
			t.Errorf("backups %v", names)
		}
	})
}

// After a crash the pinset lacks writes until the log is applied again.
func TestBackupWaitsForThePinsetToCatchUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, source := vfs.NewMem(), &fakeSource{cluster: "0123456789abcdef"}
		source.set(1)
		leaderElected := time.Now().Add(time.Minute)
		config := backup.KeeperConfig{Dir: "backups", Interval: 24 * time.Hour, Keep: 3, CatchUp: func(context.Context) error {
			if time.Now().Before(leaderElected) {
				return api.ErrNoLeader
			}
			source.set(5)
			return nil
		}}
		k, err := backup.NewKeeper(config, source, fs, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		go func() { _ = k.Run(t.Context()) }()
		synctest.Wait()
		wantPins(t, fs, 1) // better than none
		advance(11 * time.Minute)
		wantPins(t, fs, 1, 5)
		advance(time.Hour)
		wantPins(t, fs, 1, 5)
	})
}

// A new peer makes its first backup soon after it bootstraps or joins.
func TestFirstBackupWaitsForTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, source := vfs.NewMem(), &fakeSource{}
		stop := runKeeper(t, fs, source, io.Discard)
		advance(90 * time.Second)
		if names, _ := fs.List("backups"); len(names) > 0 {
			t.Errorf("backups of no cluster: %v", names)
		}
		source.mu.Lock()
		source.cluster = "0123456789abcdef"
		source.mu.Unlock()
		source.set(1)
		advance(time.Minute)
		stop()
		wantPins(t, fs, 1)
	})
}

// A full disk makes new backups fail but loses no existing one.
func TestBackupsOnAFailingDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem, source := vfs.NewMem(), &fakeSource{cluster: "0123456789abcdef"}
		var full atomic.Bool
		fs := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if full.Load() && op.Kind == errorfs.OpFileWrite {
				return syscall.ENOSPC
			}
			return nil
		}))
		var log bytes.Buffer
		source.set(1)
		stop := runKeeper(t, fs, source, &log)
		for n := 2; n <= 4; n++ {
			advance(61 * time.Minute)
			source.set(n)
		}
		advance(time.Hour)
		wantPins(t, mem, 2, 3, 4)
		full.Store(true)
		source.set(5)
		advance(3 * time.Hour)
		wantPins(t, mem, 2, 3, 4)
		full.Store(false)
		advance(11 * time.Minute) // retried before the interval ends
		wantPins(t, mem, 3, 4, 5)
		stop()
		if !strings.Contains(log.String(), "no space left on device") || !strings.Contains(log.String(), "level=ERROR") {
			t.Errorf("the log says nothing of it:\n%s", log.String())
		}
	})
}

// The report has the time of the first consecutive failure, the latest error, and the last good
// backup, even one from before a restart.
func TestReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem, source := vfs.NewMem(), &fakeSource{cluster: "0123456789abcdef"}
		source.set(1)
		runKeeper(t, mem, source, io.Discard)()
		good := time.Now().UTC()
		var full atomic.Bool
		fs := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if full.Load() && op.Kind == errorfs.OpFileWrite {
				return syscall.ENOSPC
			}
			return nil
		}))
		k, err := backup.NewKeeper(backup.KeeperConfig{Dir: "backups", Interval: time.Hour, Keep: 3}, source, fs, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go k.Run(ctx)
		synctest.Wait()
		if got := k.Report(); got != (api.BackupReport{LastGood: good}) {
			t.Errorf("after a restart: %+v", got)
		}
		full.Store(true)
		source.set(2)
		advance(90 * time.Minute)
		if got := k.Report(); !strings.Contains(got.Error, "no space left") || !got.LastGood.Equal(good) || !got.Since.Equal(good.Add(time.Hour)) {
			t.Errorf("on a full disk: %+v", got)
		}
		full.Store(false)
		advance(10 * time.Minute)
		if got := k.Report(); got.Error != "" || !got.Since.IsZero() || !got.LastGood.Equal(good.Add(100*time.Minute)) {
			t.Errorf("after space was freed: %+v", got)
		}
		cancel()
		synctest.Wait()
	})
}

// A corrupt backup is not treated as current, so a new one is written.
func TestCorruptBackupIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, source := vfs.NewMem(), &fakeSource{cluster: "0123456789abcdef"}
		source.set(2)
		stop := runKeeper(t, fs, source, io.Discard)
		synctest.Wait()
		names, _ := readBackups(t, fs)
		file, err := fs.Create("backups/"+names[0], vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		if err := file.Close(); err != nil {
			t.Fatal(err)
		}
		advance(61 * time.Minute)
		stop()
		names, pins := readBackups(t, fs)
		if len(names) != 2 || pins[1] != 2 {
			t.Errorf("backups %v hold %v pins", names, pins)
		}
	})
}

// Nothing is pruned unless the newest backup passes verification.
func TestUnreadableBackupRemovesNothing(t *testing.T) {
	mem, source := vfs.NewMem(), &fakeSource{cluster: "0123456789abcdef"}
	var broken atomic.Bool
	fs := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if broken.Load() && op.Kind == errorfs.OpFileRead {
			return syscall.EIO
		}
		return nil
	}))
	k, err := backup.NewKeeper(backup.KeeperConfig{Dir: "backups", Interval: time.Hour, Keep: 1}, source, fs, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	source.set(1)
	if err := k.Backup(t.Context(), epoch); err != nil {
		t.Fatal(err)
	}
	broken.Store(true)
	source.set(2)
	if err := k.Backup(t.Context(), epoch.Add(time.Hour)); !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v", err)
	}
	wantPins(t, mem, 1, 2)
	broken.Store(false)
	source.set(3)
	if err := k.Backup(t.Context(), epoch.Add(2*time.Hour)); err != nil {
		t.Error(err)
	}
	wantPins(t, mem, 3)
}

func TestKeeperConfigIsChecked(t *testing.T) {
	for _, c := range []backup.KeeperConfig{{}, {Dir: "x", Interval: time.Hour}, {Dir: "x", Keep: 1}, {Interval: time.Hour, Keep: 1}} {
		if _, err := backup.NewKeeper(c, nil, nil, nil); err == nil {
			t.Errorf("%+v was accepted", c)
		}
	}
}

// A backup that hangs on an unresponsive disk is reported.
func TestReportOfHangingBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := &fakeSource{cluster: "0123456789abcdef", hold: make(chan struct{})}
		k, err := backup.NewKeeper(backup.KeeperConfig{Dir: "backups", Interval: 24 * time.Hour, Keep: 3}, source, vfs.NewMem(),
			slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- k.Run(ctx) }()
		began := time.Now()
		advance(59 * time.Minute)
		if report := k.Report(); report.Error != "" {
			t.Errorf("a slow one is called stuck: %+v", report)
		}
		advance(2 * time.Minute)
		if report := k.Report(); !strings.Contains(report.Error, "has not finished") || !report.Since.Equal(began) || !report.LastGood.IsZero() {
			t.Errorf("after an hour: %+v", report)
		}
		close(source.hold)
		synctest.Wait()
		if report := k.Report(); report.Error != "" || report.LastGood.IsZero() {
			t.Errorf("when it is done: %+v", report)
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// A file dated in the future does not suspend backups.
func TestBackupFromTheFuture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, source := vfs.NewMem(), &fakeSource{cluster: "c"}
		source.set(1)
		stop := runKeeper(t, fs, source, io.Discard)
		advance(time.Minute)
		stop()
		names, _ := readBackups(t, fs)
		if len(names) != 1 {
			t.Fatalf("kept %v", names)
		}
		future := strings.Replace(names[0], time.Now().UTC().Format("2006"), "2099", 1)
		if err := fs.Rename("backups/"+names[0], "backups/"+future); err != nil || future == names[0] {
			t.Fatalf("%s, %s: %v", names[0], future, err)
		}
		source.set(2)
		stop = runKeeper(t, fs, source, io.Discard)
		advance(time.Minute)
		source.set(3)
		advance(time.Hour)
		stop()
		if _, pins := readBackups(t, fs); !slices.Contains(pins, 2) || !slices.Contains(pins, 3) || len(pins) > 3 {
			t.Errorf("kept backups of %v pins", pins)
		}
	})
}

// A peer with a stale pinset keeps making backups, but does not prune the backup with the highest
// index until it has caught up.
func TestBackupOfAnOldPinset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, source := vfs.NewMem(), &fakeSource{cluster: "c", index: 10}
		source.set(9)
		stop := runKeeper(t, fs, source, io.Discard)
		advance(time.Minute)
		stop()
		source = &fakeSource{cluster: "c"}
		source.set(1)
		defer runKeeper(t, fs, source, io.Discard)()
		advance(5 * time.Hour)
		if _, pins := readBackups(t, fs); pins[0] != 9 || len(pins) > 4 {
			t.Errorf("kept backups of %v pins", pins)
		}
		for range 11 {
			source.set(10)
		}
		for pins := 10; pins < 13; pins++ {
			source.set(pins)
			advance(time.Hour)
		}
		wantPins(t, fs, 10, 11, 12)
	})
}

// Namespaces and tokens are not in the change feed, but each change of them causes a backup.
func TestBackupNoticesTenants(t *testing.T) {
	fs, source := vfs.NewMem(), &fakeSource{cluster: "0123456789abcdef"}
	source.set(1)
	k, err := backup.NewKeeper(backup.KeeperConfig{Dir: "backups", Interval: time.Hour, Keep: 100}, source, fs, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	now, tenants := time.Unix(1e9, 0), &source.tenants
	for i, change := range []func(){
		func() {},
		func() { *tenants = testTenants() },
		func() { tenants.Namespaces[0].Quota.MaxPins++ },
		func() { tenants.Namespaces[0].Usage.Bytes++ },
		func() { tenants.Namespaces[0].Days[0].ByteHours++ },
		func() { tenants.Tokens = nil },
		func() { tenants.Namespaces = nil },
	} {
		change()
		for range 2 {
			now = now.Add(time.Hour)
			source.idle()
			if err := k.Backup(t.Context(), now); err != nil {
				t.Fatal(err)
			}
			if names, _ := readBackups(t, fs); len(names) != i+1 {
				t.Fatalf("after change %d: %v", i, names)
			}
			// An upload URL is not backed up, so it is no change.
			tenants.Tokens = append(tenants.Tokens, api.StoredToken{Upload: &api.UploadGrant{}})
		}
	}
}

func TestBackupSaysWhatClosesTheCluster(t *testing.T) {
	var closed managed.Closure
	fs, source := vfs.NewMem(), &fakeSource{cluster: "0123456789abcdef"}
	source.set(1)
	k, err := backup.NewKeeper(backup.KeeperConfig{Dir: "/backups", Interval: time.Hour, Keep: 1, Closed: func() managed.Closure { return closed }},
		source, fs, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	for i, now := range []managed.Closure{nil, {"http.users": managed.AllPeers}} { // only the setting changes
		closed = now
		if err := k.Backup(t.Context(), epoch.Add(time.Duration(i)*time.Hour)); err != nil {
			t.Fatal(err)
		}
		names, _ := fs.List("/backups")
		file, err := fs.Open("/backups/" + slices.Max(names))
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		if got, err := backup.Read(file, backup.Rules{}, func(backup.Entry) error { return nil }); err != nil || !maps.Equal(got.Closed, closed) {
			t.Errorf("the backup is closed by %q, want %q: %v", got.Closed, closed, err)
		}
	}
}

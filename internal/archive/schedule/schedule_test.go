package schedule

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
)

// world is a cluster whose engine is scripted. Its leader can be replaced.
type world struct {
	t       *testing.T
	log     *recordtest.Log
	start   time.Time
	skew    atomic.Int64 // of the clock
	secrets atomic.Int64 // in the cluster
	*Scheduler
	depose func()

	mu     sync.Mutex
	calls  []string // such as "backup at 5m0s"
	script script
}

type script struct {
	check  func() error
	backup func(context.Context) (api.BackupSnapshot, error)
	prune  error
}

func takes(d time.Duration, snapshot api.BackupSnapshot, err error) func(context.Context) (api.BackupSnapshot, error) {
	return func(ctx context.Context) (api.BackupSnapshot, error) {
		select {
		case <-time.After(d):
			return snapshot, err
		case <-ctx.Done():
			return api.BackupSnapshot{}, ctx.Err()
		}
	}
}

var complete = api.BackupSnapshot{ID: "0123456789", Cluster: "ours", Pins: 5}

func inWorld(t *testing.T, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, log: recordtest.NewLog(t), start: time.Now(), depose: func() {}}
		w.script = script{check: func() error { return nil }, backup: takes(10*time.Second, complete, nil)}
		w.elect()
		defer func() { w.depose() }()
		test(w)
	})
}

func (w *world) elect() {
	w.depose()
	s := New(Deps{Name: "peer0", Records: w.log.Table(), Engine: engine{w}, Barrier: w.log.Barrier, Leads: func() bool { return true },
		Secrets: func() int { return int(w.secrets.Load()) },
		Wall:    func() time.Time { return time.Now().Add(time.Duration(w.skew.Load())) }, Logger: slog.New(slog.DiscardHandler)})
	ctx, cancel := context.WithCancel(w.t.Context())
	var leading sync.WaitGroup
	leading.Go(func() { s.Lead(ctx) })
	w.Scheduler, w.depose = s, func() { cancel(); leading.Wait() }
}

type engine struct{ w *world }

func (w *world) change(change func(*script)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.script)
}

func (w *world) called(what string) (now script) {
	w.change(func(s *script) {
		now, w.calls = *s, append(w.calls, fmt.Sprint(what, " at ", int(time.Since(w.start).Minutes())))
	})
	return now
}

func (e engine) Check(context.Context, api.BackupScheduleRequest) error {
	var check func() error
	e.w.change(func(s *script) { check = s.check })
	return check()
}

func (e engine) Backup(ctx context.Context, req api.BackupScheduleRequest, progress func(archive.Progress)) (api.BackupSnapshot, error) {
	if strings.HasPrefix(req.Target, "s3:") != (req.Credentials.SecretKey == "hunter2") {
		e.w.t.Errorf("wrong credentials for %s", req.Target)
	}
	progress(archive.Progress{Pins: 2, Bytes: 300})
	return e.w.called("backup").backup(ctx)
}

func (e engine) Prune(_ context.Context, _ api.BackupScheduleRequest, cluster string, _ func(archive.Progress)) error {
	return e.w.called("prune " + cluster).prune
}

func hourly() api.BackupScheduleRequest {
	return api.BackupScheduleRequest{Credentials: api.BackupCredentials{AccessKey: "key", SecretKey: "hunter2"},
		BackupSchedule: api.BackupSchedule{Target: "s3:http://127.0.0.1/bucket", Archive: "first", EverySeconds: 3600}}
}

func (w *world) must(status api.BackupStatus, err error) api.BackupStatus {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
	return status
}

func (w *world) set(req api.BackupScheduleRequest) { w.t.Helper(); w.must(w.Set(w.t.Context(), req)) }

// until waits for the middle of a minute, and checks the calls since the last time and the alert.
func (w *world) until(minute int, alert string, calls ...string) api.BackupStatus {
	w.t.Helper()
	time.Sleep(time.Until(w.start.Add(time.Duration(minute)*time.Minute + 30*time.Second)))
	synctest.Wait()
	w.change(func(*script) {
		w.t.Helper()
		if !slices.Equal(w.calls, calls) {
			w.t.Errorf("minute %d: the calls are %q, want %q", minute, w.calls, calls)
		}
		w.calls = nil
	})
	if raised := w.Conditions(); (len(raised) > 0) != (alert != "") || alert != "" && !strings.Contains(raised[0].Detail, alert) {
		w.t.Errorf("minute %d: the alerts are %+v, want %q", minute, raised, alert)
	}
	return w.must(w.Status(w.t.Context()))
}

func TestRunsAtIntervalsAndOnRequest(t *testing.T) {
	inWorld(t, func(w *world) {
		if _, err := w.Request(w.t.Context()); !errors.Is(err, api.ErrNotFound) || w.until(0, "").Schedule != nil {
			t.Errorf("without a schedule: %v", err)
		}
		w.change(func(s *script) { s.backup = takes(5*time.Minute, complete, nil) })
		w.set(hourly())
		if s := w.until(1, "", "backup at 0"); s.Running == nil || s.Running.Bytes != 300 || !s.Pending || !s.Next.IsZero() {
			t.Errorf("during a backup: %+v", s)
		}
		if s := w.until(10, ""); s.Running != nil || s.Pending || s.Last.ID != complete.ID || s.Next.Sub(w.start).Truncate(time.Minute) != time.Hour {
			t.Errorf("after a backup: %+v", s)
		}
		w.elect()
		w.set(hourly()) // neither starts a backup
		w.until(61, "", "backup at 60")
		w.must(w.Request(w.t.Context()))
		w.until(126, "", "backup at 65", "backup at 125")
		if err := w.Remove(w.t.Context()); err != nil || w.until(300, "").Schedule != nil || !errors.Is(w.Remove(w.t.Context()), api.ErrNotFound) {
			t.Errorf("removing the schedule: %v", err)
		}
	})
}

func TestFailuresAreRetriedWithBackoff(t *testing.T) {
	inWorld(t, func(w *world) {
		w.change(func(s *script) { s.backup = takes(0, api.BackupSnapshot{}, errors.New("the target is full")) })
		w.set(hourly())
		w.until(8, "failed: the target is full", "backup at 0", "backup at 1", "backup at 3", "backup at 7")
		w.elect()
		w.until(125, "first backup is overdue; the last backup failed", "backup at 15", "backup at 31", "backup at 63", "backup at 123")
		w.change(func(s *script) { s.backup = takes(0, complete, nil) })
		w.set(hourly()) // new settings are tried at once
		w.until(126, "", "backup at 125")
	})
}

// A new leader resumes at once, but leaders that keep ending delay that, and raise the alert.
func TestLeadersKeepChanging(t *testing.T) {
	inWorld(t, func(w *world) {
		w.change(func(s *script) { s.backup = takes(2*time.Minute, complete, nil) })
		w.set(hourly())
		w.until(0, "", "backup at 0")
		for range 3 * 85 {
			w.elect()
			time.Sleep(20 * time.Second)
		}
		w.until(89, "", "backup at 0", "backup at 1", "backup at 3", "backup at 7", "backup at 15", "backup at 31", "backup at 63")
		w.depose() // the alert needs no worker
		w.until(90, "overdue")
		w.elect()
		w.until(126, "", "backup at 123")
	})
}

func TestTargetThatHangs(t *testing.T) {
	inWorld(t, func(w *world) {
		mounted := make(chan struct{})
		defer close(mounted)
		w.set(hourly())
		w.until(0, "", "backup at 0")
		w.change(func(s *script) {
			s.backup = func(context.Context) (api.BackupSnapshot, error) { <-mounted; return complete, nil }
			s.check = func() error { <-mounted; return nil }
		})
		w.until(89, "", "backup at 60")
		w.until(91, "overdue: the last one succeeded at 2000-01-01 00:00:10")
		w.elect()
		w.until(92, "overdue", "backup at 91")
		other := hourly()
		other.Target, other.Archive = "/mnt/other", "second"
		if _, err := w.Set(w.t.Context(), other); !errors.Is(err, api.ErrInvalid) || w.must(w.Local()).Schedule.Archive != "first" {
			t.Errorf("a target that does not respond: %v", err)
		}
		w.change(func(s *script) { s.backup, s.check = takes(0, complete, nil), func() error { return nil } })
		w.set(other)
		w.until(94, "", "backup at 93")
	})
}

func TestPrunesOnlyAfterACompleteBackup(t *testing.T) {
	inWorld(t, func(w *world) {
		req, partial, unobtainable := hourly(), complete, complete
		req.Keep.Last, partial.Incomplete, partial.Unreachable, unobtainable.Incomplete = 1, 2, 7, 1
		w.change(func(s *script) { s.backup = takes(0, partial, nil) })
		w.set(req)
		if s := w.until(31, "incomplete for 2 of 5 pins", "backup at 0", "backup at 10", "backup at 30"); s.Last == nil || !s.LastSuccess.IsZero() {
			t.Errorf("after partial backups: %+v", s)
		}
		w.change(func(s *script) { s.backup, s.prune = takes(0, unobtainable, nil), archive.ErrLocked })
		w.until(71, "", "backup at 70", "prune ours at 70")
		w.change(func(s *script) { s.prune = errors.New("access denied") })
		w.elect()
		w.until(77, "cannot be removed: access denied", "prune ours at 76")
		w.change(func(s *script) { s.prune = nil })
		w.until(129, "", "prune ours at 88")
		w.change(func(s *script) { s.prune = errors.New("access denied") })
		w.until(131, "access denied", "backup at 130", "prune ours at 130")
		w.set(api.BackupScheduleRequest{Reset: api.Reset{Clear: []string{"keep"}}})
		w.until(191, "", "backup at 190")
	})
}

func TestClockThatWasWrong(t *testing.T) {
	inWorld(t, func(w *world) {
		w.skew.Store(int64(1000 * time.Hour))
		w.set(hourly())
		w.until(0, "", "backup at 0")
		w.skew.Store(0)
		w.until(1, "", "backup at 0")
	})
}

func TestOutcomeIsRecordedDespiteFailedWrites(t *testing.T) {
	inWorld(t, func(w *world) {
		w.log.Before = func() error {
			if since := time.Since(w.start); since > 5*time.Second && since < 3*time.Minute {
				return api.ErrUnavailable
			}
			return nil
		}
		w.set(hourly())
		if s := w.until(10, "", "backup at 0"); s.Pending || s.LastSuccess.IsZero() {
			t.Errorf("%+v", s)
		}
	})
}

func TestScheduleStaysInTheCluster(t *testing.T) {
	for _, location := range []string{hourly().Target, "/mnt/backup"} {
		inWorld(t, func(w *world) {
			req := hourly()
			req.Target = location
			w.set(req)
			shown, err := json.Marshal(w.until(0, "", "backup at 0"))
			if text := fmt.Sprintf("%s %+v", shown, req); err != nil || strings.Contains(text, "hunter2") {
				t.Errorf("%s, %v", text, err)
			}
			if err := backup.Dump(w.t.Context(), w.log.Pinset, time.Now(), func(uint64) error { return nil }, func(r backup.Record) error {
				return fmt.Errorf("the export has %+v", r)
			}); err != nil {
				t.Error(err)
			}
		})
	}
}

// Until the next backup, a new recipient could restore no keys.
func TestNewRecipientStartsABackup(t *testing.T) {
	inWorld(t, func(w *world) {
		req := hourly()
		w.set(req)
		w.until(5, "", "backup at 0")
		identity, err := age.GenerateHybridIdentity()
		if err != nil {
			t.Fatal(err)
		}
		req.Recipients = []string{identity.Recipient().String()}
		w.set(req)
		w.until(10, "", "backup at 5")
		w.set(req)
		w.set(hourly())
		w.until(20, "")
	})
}

func TestOptionsStayWithTheSchedule(t *testing.T) {
	inWorld(t, func(w *world) {
		identity, err := age.GenerateHybridIdentity()
		if err != nil {
			t.Fatal(err)
		}
		first := hourly()
		first.Recipients, first.Keep.Daily, first.BytesPerSecond = []string{identity.Recipient().String()}, 7, 1000
		w.set(first)
		want := first.BackupSchedule
		expect := func(req api.BackupScheduleRequest) {
			t.Helper()
			if got := w.must(w.Set(w.t.Context(), req)).Schedule; !reflect.DeepEqual(*got, want) {
				t.Errorf("after %+v the schedule is %+v, want %+v", req, got, want)
			}
		}
		want.EverySeconds, want.Keep.Monthly = 7200, 12
		expect(api.BackupScheduleRequest{BackupSchedule: api.BackupSchedule{EverySeconds: 7200, Keep: api.BackupRetention{Monthly: 12}}})
		w.until(1, "", "backup at 0", "prune ours at 0") // with the first credentials
		want.Keep.Daily, want.BytesPerSecond, want.Recipients, want.SkipSecrets = 0, 0, nil, true
		expect(api.BackupScheduleRequest{BackupSchedule: api.BackupSchedule{SkipSecrets: true}, Reset: api.Reset{Clear: []string{"keep-daily", "limit-rate"}}})
		plain := hourly()
		want, plain.Reset.All = plain.BackupSchedule, true
		expect(plain)
		if _, err := w.Set(w.t.Context(), api.BackupScheduleRequest{Reset: api.Reset{Clear: []string{"colour"}}}); !errors.Is(err, api.ErrInvalid) {
			t.Errorf("clearing an unknown option: %v", err)
		}
	})
}

func TestSnapshotWithoutTheSecretsIsAFailure(t *testing.T) {
	inWorld(t, func(w *world) {
		lacking := complete
		lacking.Secrets = 2
		w.change(func(s *script) { s.backup = takes(0, lacking, nil) })
		w.set(hourly())
		if s := w.until(1, "--skip-secrets", "backup at 0"); s.Error == "" {
			t.Errorf("%+v", s)
		}
		w.secrets.Store(2)
		if _, err := w.Set(w.t.Context(), hourly()); err != archive.ErrNoRecipient {
			t.Errorf("without a recipient: %v", err)
		}
		w.set(api.BackupScheduleRequest{BackupSchedule: api.BackupSchedule{SkipSecrets: true}})
		w.until(61, "", "backup at 60")
	})
}

func TestSnapshotWithoutACompletePinIsNoSuccess(t *testing.T) {
	inWorld(t, func(w *world) {
		hollow := complete
		hollow.Incomplete = hollow.Pins
		w.change(func(s *script) { s.backup = takes(0, hollow, nil) })
		w.set(hourly())
		if s := w.until(1, "no complete pin", "backup at 0"); !s.LastSuccess.IsZero() || s.Error != "" {
			t.Errorf("%+v", s)
		}
		w.change(func(s *script) { s.backup = takes(0, complete, nil) })
		w.until(61, "", "backup at 60")
	})
}

package blockrepo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/errors/oserror"
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// suspectPoll is how often Watch looks for a report of corruption.
	suspectPoll = 2 * time.Second
	// gcGrace is how long GC waits after a rebuild, so that the operator can pin again what was pinned
	// only in the lost part of the database.
	gcGrace = 24 * time.Hour
	// alertSubject is the subject of the damage alert about a database.
	alertSubject = "database"
)

// Recovery rebuilds the corrupt Pebble databases of a repository (see
// docs/internals/decisions/block-storage.md). It is safe for concurrent use.
type Recovery struct {
	fs     vfs.FS
	repo   string
	logger *slog.Logger
	began  time.Time

	mu        sync.Mutex
	databases []database
	reports   []report
	refused   map[string]error // by directory, why a corrupt database is in use without a rebuild
}

// NewRecovery returns the Recovery of the repository in dir.
func NewRecovery(fs vfs.FS, dir string, logger *slog.Logger) *Recovery {
	return &Recovery{fs: fs, repo: dir, logger: logger, began: time.Now()}
}

// findDatabases returns the repository's Pebble databases that exist.
func (r *Recovery) findDatabases() (found []database) {
	var spec datastoreSpec
	data, err := atomicfile.Read(r.fs, r.fs.PathJoin(r.repo, "datastore_spec"))
	if err != nil || json.Unmarshal(data, &spec) != nil {
		return nil // opening the repository reports the cause
	}
	for _, mount := range append(spec.Mounts, spec) {
		if mount.Type != "pebbleds" {
			continue
		}
		if !filepath.IsAbs(mount.Path) {
			mount.Path = r.fs.PathJoin(r.repo, mount.Path)
		}
		for _, dir := range []string{mount.Path, mount.Path + legacySuffix} {
			if names, err := r.fs.List(dir); len(names) > 0 || err != nil && !oserror.IsNotExist(err) {
				found = append(found, database{r.fs, dir})
			}
		}
	}
	return found
}

// Run checks the databases of the closed repository, rebuilds those that are corrupt, and reports
// whether there were any. After an error the repository must not be opened.
func (r *Recovery) Run(ctx context.Context) (rebuilt bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.databases, r.reports, r.refused = r.findDatabases(), nil, map[string]error{}
	for _, d := range r.databases {
		done, err := r.recover(ctx, d)
		if err != nil {
			return false, err
		}
		reports, err := d.reports()
		if err != nil {
			return false, fmt.Errorf("list the block database %s: %w", d.dir, err)
		}
		rebuilt, r.reports = rebuilt || done, append(r.reports, reports...)
	}
	return rebuilt, nil
}

func (r *Recovery) recover(ctx context.Context, d database) (rebuilt bool, err error) {
	lock, err := pebble.LockDirectory(d.dir, d.fs)
	if err != nil {
		return false, fmt.Errorf("lock the block database %s: %w", d.dir, err)
	}
	defer lock.Close()
	if err := d.resume(); err != nil {
		return false, fmt.Errorf("continue the rebuild of the block database %s: %w", d.dir, err)
	}
	found, err := d.confirmed(func() error { return d.diagnose(lock) })
	if err != nil {
		return false, fmt.Errorf("check the block database %s: %w", d.dir, err)
	}
	if found == nil {
		return false, nil
	}
	now := time.Now()
	if err = d.checkRebuildable(now); err == nil {
		r.logger.Error("the block database is corrupt and is being rebuilt; check the disk", "dir", d.dir, "cause", found.what)
		err = d.build(ctx, d.readManifest(lock), report{Time: now, Cause: found.what})
	}
	if failed := d.resume(); failed != nil { // installs the new database, or deletes an incomplete one
		return false, fmt.Errorf("rebuild the block database %s: %w", d.dir, errors.Join(err, failed))
	}
	if err == nil {
		r.logger.Info("rebuilt the block database", "dir", d.dir, "took", time.Since(now))
		return true, nil
	}
	if err = errNotRebuilt(d, found, err); !found.opens || ctx.Err() != nil {
		return false, err
	}
	r.refuse(d, err)
	return false, nil
}

func errNotRebuilt(d database, found *corruption, why error) error {
	return fmt.Errorf("the block database %s is corrupt (%s) and cannot be rebuilt: %w", d.dir, found.what, why)
}

// refuse records that a corrupt database stays in use until the next start. r.mu must be held.
func (r *Recovery) refuse(d database, why error) {
	r.logger.Error("continuing with a corrupt block database", "err", why)
	r.refused[d.dir] = why
}

// Watch runs while the repository is open. It returns an error as soon as a database has proved to be
// corrupt and the next start can rebuild it, and nil when ctx ends.
func (r *Recovery) Watch(ctx context.Context) error {
	for backoff.Poll(ctx, suspectPoll) {
		r.mu.Lock()
		databases := slices.DeleteFunc(slices.Clone(r.databases), func(d database) bool { return r.refused[d.dir] != nil })
		r.mu.Unlock()
		for _, d := range databases {
			found, _ := d.confirmed(func() error { return d.checkSuspect(true) }) // after another error, the next round tries again
			if found == nil {
				continue
			}
			err := d.checkRebuildable(time.Now())
			if err == nil {
				return fmt.Errorf("the block database %s is corrupt (%s); start the peer again, which rebuilds it, and check the disk", d.dir, found.what)
			}
			r.mu.Lock()
			r.refuse(d, errNotRebuilt(d, found, err))
			r.mu.Unlock()
		}
	}
	return nil
}

// current returns the reports whose directories the operator has not deleted.
func (r *Recovery) current() []report {
	r.mu.Lock()
	reports := slices.Clone(r.reports)
	r.mu.Unlock()
	return slices.DeleteFunc(reports, func(one report) bool {
		_, err := r.fs.Stat(one.dir)
		return oserror.IsNotExist(err)
	})
}

// update changes a report, on disk and in memory.
func (r *Recovery) update(changed report) error {
	if err := changed.write(r.fs); err != nil {
		return fmt.Errorf("write the report of the database's rebuild: %w", err)
	}
	r.replace(changed)
	return nil
}

// replace changes a report in memory.
func (r *Recovery) replace(changed report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reports[slices.IndexFunc(r.reports, func(one report) bool { return one.dir == changed.dir })] = changed
}

// ReleaseGC returns nil if GC may run. After a rebuild, blocks can look like garbage because their pin
// or a block that links to them was lost. GC therefore waits for gcGrace, and then until restored, which
// checks the pins made before the given time, has returned nil once. now is the cluster's time, because this
// machine's may have been wrong at the rebuild. Deleting the corrupt files ends the wait.
// After ReportOlder it waits only for restored, which then gets the zero time.
func (r *Recovery) ReleaseGC(now time.Time, restored func(before time.Time) error) error {
	for _, one := range r.current() {
		if one.Older {
			if err := r.releaseOlder(one, restored); err != nil {
				return err
			}
		}
		if one.Older || one.PinsRestored {
			continue
		}
		if one.Agreed.IsZero() {
			one.Agreed = now.Add(-time.Since(r.began)).Round(0)
			if err := r.update(one); err != nil {
				return err
			}
		}
		end := one.Agreed.Add(gcGrace)
		err := fmt.Errorf("it waits until %s", end.UTC().Format(time.RFC3339))
		if !now.Before(end) {
			err = restored(one.Agreed)
		}
		if err != nil {
			return api.Errorf(api.CodeUnavailable, "the block database was rebuilt, and blocks whose pins were lost could be removed, so %w; "+
				"if nothing is missing, delete %s to end the wait", err, one.dir)
		}
		one.PinsRestored = true
		if err := r.update(one); err != nil {
			return err
		}
	}
	return nil
}

// Conditions returns an alert for each corrupt database in use, and for each rebuild until its corrupt
// files are deleted.
func (r *Recovery) Conditions() (found []api.Condition) {
	var details, dirs []string
	for _, one := range r.current() {
		details, dirs = append(details, one.describe()), append(dirs, one.dir)
	}
	if len(dirs) > 0 {
		remedy := "Check the disk. "
		if r.AnyOlder() {
			remedy = "If a later database exists, stop the peer and mount it or put it back. "
		}
		found = alerts.Raise(api.Condition{Name: api.AlertDamage, Subject: alertSubject, Count: uint64(len(dirs)), Detail: strings.Join(details, "; "),
			Remedy: remedy + "When all pins are pinned and nothing is missing from 'cluster-ctl ipfs pins', MFS or IPNS, delete " +
				english.WordSeries(dirs, "and") + ", which also lets GC run (see docs/operations/recovery.md)."})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, d := range r.databases {
		if err := r.refused[d.dir]; err != nil {
			found = append(found, alerts.Raise(api.Condition{Name: api.AlertDamage, Subject: d.dir, Message: err.Error()})...)
		}
	}
	return found
}

func (r report) describe() string {
	if r.Older {
		return r.describeOlder()
	}
	lost := "Everything in its remaining files was salvaged"
	if len(r.Incomplete) > 0 {
		lost = "Parts of " + strings.Join(r.Incomplete[:min(len(r.Incomplete), 5)], ", ") + " were unreadable"
		if more := len(r.Incomplete) - 5; more > 0 {
			lost += ", as were parts of " + english.Plural(more, "more file", "")
		}
	}
	text := fmt.Sprintf("this peer's block database was corrupt (%s) and was rebuilt at %s; the old files are in %s. %s. "+
		"The node's keys and packs are unchanged, and the cluster's pins are completed from other peers. "+
		"A missing or unreadable part may have held small blocks, pins made outside the cluster, the MFS root or IPNS records",
		r.Cause, r.Time.UTC().Format(time.RFC3339), r.dir, lost)
	if len(r.DroppedPins) > 0 {
		text += fmt.Sprintf(". %s there lists %s without a root block", reportFile, english.Plural(len(r.DroppedPins), "dropped pin", ""))
	}
	return text
}

// Refused returns why corrupt databases were not rebuilt, or nil if there are none.
func (r *Recovery) Refused() (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, d := range r.databases {
		err = errors.Join(err, r.refused[d.dir])
	}
	return err
}

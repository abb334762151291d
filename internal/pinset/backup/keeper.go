package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/errors/oserror"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/walltime"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// Source is the pinset that is backed up.
type Source interface {
	Snapshotter
	// Changes returns the changes of pins and claims after a log index, or false if they are no longer known.
	Changes(since uint64) ([]api.Change, bool)
	// ClusterID returns "" until the cluster has been bootstrapped.
	ClusterID() string
}

// KeeperConfig configures scheduled backups.
type KeeperConfig struct {
	Dir      string        // created if missing
	DataDir  string        // contains Dir if that is relative
	Interval time.Duration // time between backups
	Keep     int           // number of this cluster's backups to keep, at least 1
	// CatchUp returns nil once the source has every acknowledged write. After a crash it lacks some
	// until the log is replayed. If CatchUp is nil, the source is always current.
	CatchUp func(context.Context) error
	// Closed returns Writer.Closed. If it is nil, no setting closes the cluster.
	Closed func() managed.Closure
}

// Keeper writes scheduled backups of the pinset and prunes old ones.
type Keeper struct {
	// Wall dates the backups and the usage in them. It may be replaced before Run.
	Wall func() time.Time

	config KeeperConfig
	source Source
	fs     vfs.FS
	logger *slog.Logger

	mu      sync.Mutex
	report  api.BackupReport
	started time.Time // start of the running attempt, or zero
}

// NewKeeper returns a Keeper that backs up source to config.Dir. Call Run to start it.
func NewKeeper(config KeeperConfig, source Source, fs vfs.FS, logger *slog.Logger) (*Keeper, error) {
	if config.Dir == "" || config.Interval <= 0 || config.Keep < 1 {
		return nil, fmt.Errorf("backups need a directory, a positive interval and a positive number to keep; got %q, %s and %d",
			config.Dir, config.Interval, config.Keep)
	}
	if !filepath.IsAbs(config.Dir) {
		config.Dir = filepath.Join(config.DataDir, config.Dir)
	}
	if config.Closed == nil {
		config.Closed = func() managed.Closure { return nil }
	}
	return &Keeper{Wall: time.Now, config: config, source: source, fs: fs, logger: logger}, nil
}

const (
	// retryAfter is the delay before a failed backup is retried, unless the interval is shorter.
	retryAfter            = 10 * time.Minute
	bootstrapPollInterval = time.Minute // while the cluster ID is unknown
	// stuckAfter is when a running backup is reported as stuck. The largest pinsets take minutes, but
	// an unreachable network file system blocks forever without an error.
	stuckAfter = time.Hour
)

// Run writes a backup whenever the last one is an interval old, until ctx is done. Failures are
// logged and retried; they do not stop the peer.
func (k *Keeper) Run(ctx context.Context) error {
	for stale := false; ; {
		k.setStarted(time.Now())
		wait, err := k.untilDue(k.Wall())
		if k.source.ClusterID() == "" {
			wait, err = bootstrapPollInterval, nil // a new cluster or a newly joined peer has nothing to back up
		} else if err == nil && (wait <= 0 || stale) {
			// Without a leader, back up the stale pinset anyway and replace that backup soon.
			wait = k.config.Interval
			if stale = !k.caughtUp(ctx); stale {
				wait = min(wait, retryAfter)
			}
			if ctx.Err() != nil {
				return nil
			}
			if err = k.Backup(ctx, k.Wall()); err == nil {
				worker.Report(ctx, nil)
			}
		}
		if err != nil && ctx.Err() == nil {
			wait = min(k.config.Interval, retryAfter)
			k.failed(err)
			worker.Report(ctx, err)
			k.logger.Error("pinset backup failed", "folder", k.config.Dir, "err", err, "next_try", wait)
		}
		k.setStarted(time.Time{})
		if !backoff.Sleep(ctx, wait) {
			return nil
		}
	}
}

// catchUpTimeout covers an election and Raft's longest backoff for a follower that was away.
const catchUpTimeout = 15 * time.Second

// caughtUp reports whether the source has every acknowledged write.
func (k *Keeper) caughtUp(ctx context.Context) bool {
	if k.config.CatchUp == nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	return k.config.CatchUp(ctx) == nil
}

// untilDue returns the time until the next backup. It uses the file names, so the schedule survives
// restarts.
func (k *Keeper) untilDue(now time.Time) (time.Duration, error) {
	files, err := k.list(now)
	if err != nil || len(files) == 0 {
		return 0, err
	}
	k.noteExisting(files[0].at)
	// Ignore backups dated in the future: a clock that was once wrong must not suspend backups.
	for _, f := range files {
		if !f.at.After(now) {
			return f.at.Add(k.config.Interval).Sub(now), nil
		}
	}
	return 0, nil
}

// Backup writes a backup unless the pinset is unchanged since the newest one. Once it has verified
// the new file, it prunes old backups.
func (k *Keeper) Backup(ctx context.Context, now time.Time) error {
	files, err := k.list(now)
	if err != nil {
		return err
	}
	if len(files) > 0 && k.isCurrent(ctx, files[0], now) {
		k.logger.Debug("no backup needed: the pinset has not changed", "since", files[0].name)
		k.succeeded(now)
		return nil
	}
	file, err := k.write(ctx, now)
	if err != nil {
		return err
	}
	if _, err := k.verify(file); err != nil {
		return fmt.Errorf("verify backup %s: %w", file.name, err)
	}
	k.succeeded(now)
	k.logger.Info("wrote pinset backup", "file", k.fs.PathJoin(k.config.Dir, file.name), "pins", file.pins, "index", file.index)
	if err := k.prune(file); err != nil {
		k.logger.Warn("cannot remove an old backup", "folder", k.config.Dir, "err", err)
	}
	return nil
}

// isCurrent reports whether a backup is readable and nothing has changed since. Namespaces, tokens and
// records are not in the change feed, so they are compared. The usage of a namespace covers its claims' sizes.
func (k *Keeper) isCurrent(ctx context.Context, f backupFile, now time.Time) bool {
	if changes, known := k.source.Changes(f.index); !known || len(changes) > 0 {
		return false
	}
	saved, err := k.verify(f)
	if err != nil || f.pins > 0 && !maps.Equal(saved.Closed, k.config.Closed()) { // an empty file has no header
		return false
	}
	current, err := DumpTenants(ctx, k.source, now)
	if err != nil {
		return false
	}
	before, err1 := encode(saved.Tenants)
	after, err2 := encode(current)
	return errors.Join(err1, err2) == nil && bytes.Equal(before, after)
}

// write writes a backup file. The final name includes the log index, which is unknown until the
// dump starts, so the file is renamed at the end.
func (k *Keeper) write(ctx context.Context, now time.Time) (backupFile, error) {
	out := backupFile{at: now.UTC().Truncate(time.Second)}
	path := k.fs.PathJoin(k.config.Dir, tempName)
	err := WriteFile(k.fs, path, func(to io.Writer) error {
		w := NewWriter(to)
		w.Closed = k.config.Closed()
		err := Dump(ctx, k.source, now, func(index uint64) error { out.index = index; return nil }, w.WriteRecord)
		out.pins = w.Pins
		if err != nil {
			return err
		}
		return w.End()
	})
	if err != nil {
		return out, err
	}
	out.name = k.nameOf(out)
	if err := k.fs.Rename(path, k.fs.PathJoin(k.config.Dir, out.name)); err != nil {
		return out, fmt.Errorf("rename backup: %w", err)
	}
	return out, atomicfile.SyncDir(k.fs, k.config.Dir)
}

// tempName is the name of a backup while it is being written.
const tempName = "unfinished.ndjson.gz"

// verify reads a backup completely and checks its pin count.
func (k *Keeper) verify(f backupFile) (Summary, error) {
	in, err := k.fs.Open(k.fs.PathJoin(k.config.Dir, f.name), vfs.SequentialReadsOption)
	if err != nil {
		return Summary{}, err
	}
	summary, err := Read(in, Rules{Unshard: true}, func(Entry) error { return nil })
	if err = errors.Join(err, in.Close()); err != nil {
		return Summary{}, err
	}
	if summary.Pins+summary.Shards != f.pins {
		return Summary{}, fmt.Errorf("the file holds %d pins, want %d", summary.Pins, f.pins)
	}
	return summary, nil
}

// prune removes this cluster's oldest backups. It always keeps good, which was just verified, and
// the backup with the highest log index, because this peer's pinset may be behind after a power
// failure or without a leader.
func (k *Keeper) prune(good backupFile) error {
	files, err := k.list(good.at)
	if err != nil {
		return err
	}
	furthest := good
	for _, f := range files {
		if f.index > furthest.index {
			furthest = f
		}
	}
	files = slices.DeleteFunc(files, func(f backupFile) bool { return f.name == good.name })
	var problems []error
	for _, f := range files[min(len(files), k.config.Keep-1):] {
		if f.name == furthest.name {
			continue
		}
		if err := k.fs.Remove(k.fs.PathJoin(k.config.Dir, f.name)); err != nil && !oserror.IsNotExist(err) {
			problems = append(problems, fmt.Errorf("remove an old backup: %w", err))
		}
	}
	return errors.Join(problems...)
}

// backupFile is the parsed name of a backup.
type backupFile struct {
	name  string
	at    time.Time
	index uint64
	pins  uint64
}

const (
	namePrefix = "pins-"
	nameSuffix = ".ndjson.gz"
	nameTime   = "20060102T150405Z"
)

// nameOf encodes the cluster, time, log index and pin count in a file name, such as
// pins-1f2e3d4c-20261121T120000Z-1234-56.ndjson.gz.
func (k *Keeper) nameOf(f backupFile) string {
	return fmt.Sprintf("%s%s-%s-%d-%d%s", namePrefix, k.clusterTag(), f.at.Format(nameTime), f.index, f.pins, nameSuffix)
}

// clusterTag returns the part of a file name that identifies the cluster.
func (k *Keeper) clusterTag() string {
	id := k.source.ClusterID()
	return strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' || r >= 'a' && r <= 'z' {
			return r
		}
		return '_'
	}, id[:min(len(id), 8)])
}

// list creates the directory if needed and returns this cluster's backups, newest first. Those dated in the future
// come last, or they would displace every later backup.
func (k *Keeper) list(now time.Time) ([]backupFile, error) {
	if err := k.fs.MkdirAll(k.config.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create backup directory: %w", err)
	}
	names, err := k.fs.List(k.config.Dir)
	if err != nil {
		return nil, fmt.Errorf("list backups: %w", err)
	}
	var out []backupFile
	for _, name := range names {
		if f, ok := parseName(name, k.clusterTag()); ok {
			out = append(out, f)
		}
	}
	slices.SortFunc(out, func(a, b backupFile) int { return cmp.Or(b.at.Compare(a.at), cmp.Compare(b.index, a.index)) })
	future := max(0, slices.IndexFunc(out, func(f backupFile) bool { return !walltime.Misdated(f.at, now) }))
	return slices.Concat(out[future:], out[:future]), nil
}

func parseName(name, cluster string) (backupFile, bool) {
	rest, ok := strings.CutPrefix(name, namePrefix+cluster+"-")
	rest, packed := strings.CutSuffix(rest, nameSuffix)
	chunks := strings.Split(rest, "-")
	if !ok || !packed || len(chunks) != 3 {
		return backupFile{}, false
	}
	at, err1 := time.Parse(nameTime, chunks[0])
	index, err2 := strconv.ParseUint(chunks[1], 10, 64)
	pins, err3 := strconv.ParseUint(chunks[2], 10, 64)
	return backupFile{name: name, at: at, index: index, pins: pins}, errors.Join(err1, err2, err3) == nil
}

// Report returns the time of the last good backup and the current failure, if any.
func (k *Keeper) Report() api.BackupReport {
	k.mu.Lock()
	defer k.mu.Unlock()
	report := k.report
	if !k.started.IsZero() && time.Since(k.started) >= stuckAfter {
		report.Error = fmt.Sprintf("the backup started at %s has not finished; check that the disk of %s is responding",
			k.started.UTC().Format(time.RFC3339), k.config.Dir)
		if report.Since.IsZero() {
			report.Since = k.started.UTC()
		}
	}
	return report
}

// setStarted records the start of an attempt, or its end if at is zero.
func (k *Keeper) setStarted(at time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.started = at
}

// noteExisting records the time of a backup found on disk, unless one is already known.
func (k *Keeper) noteExisting(at time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.report.LastGood.IsZero() {
		k.report.LastGood = at
	}
}

func (k *Keeper) succeeded(at time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.report = api.BackupReport{LastGood: at.UTC().Truncate(time.Second)}
}

func (k *Keeper) failed(err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.report.Error == "" {
		k.report.Since = time.Now().UTC()
	}
	k.report.Error = err.Error()
}

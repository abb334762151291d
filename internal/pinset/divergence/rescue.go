package divergence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/errors/oserror"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Files in the peer's data directory.
const (
	markerFile    = "resync.json"
	savedDir      = "diverged"
	savedPrefix   = "pinset-"  // the complete pinset
	missingPrefix = "missing-" // the records of it that the cluster did not have
	omittedPrefix = "omitted-" // the names of its secrets that the cluster did not have
	savedSuffix   = ".ndjson.gz"
)

// maxSaved limits the saved pinsets, so that a peer that keeps diverging does not fill its disk.
const maxSaved = 5

// Pinset is the pinset that a Rescue saves.
type Pinset interface {
	backup.Snapshotter
	Namespace(name string) (api.Namespace, bool)
	APIToken(id string) (api.StoredToken, bool, error)
	ClaimsOf(namespace string, c cid.Cid) ([]api.Claim, error)
	PinOfLayout(id string) (api.Pin, bool, error)
	Shards(layout string) iter.Seq2[api.Pin, error]
	Record(state.RecordKey) (state.Record, error)
	Records(kind, namespace string) iter.Seq2[state.Record, error]
	Webhooks(namespace string) iter.Seq2[api.StoredWebhook, error]
	Applied() uint64
}

// marker records that a diverged pinset is being replaced. It is on disk before anything is
// discarded and until the peer has caught up, so a crash at any point repeats the remaining steps.
type marker struct {
	// Resync says that the log must be discarded. It is false if a snapshot replaced the pinset.
	Resync bool `json:"resync"`
	// Saved is the name of the file with the diverged pinset; empty until that is complete.
	Saved string `json:"saved,omitempty"`
	// Omitted names what that file omits because it has a secret.
	Omitted []string `json:"omitted,omitempty"`
}

// Rescue saves a pinset that differs from the cluster's to a file and tracks its replacement across
// restarts, so that no pin is lost.
type Rescue struct {
	fs     vfs.FS
	dir    string
	pinset Pinset
	wall   func() time.Time
	logger *slog.Logger

	mu      sync.Mutex
	marker  *marker // nil: no replacement is under way
	restart bool    // this process wrote the marker
}

// OpenRescue reads the marker in the data directory dir. If the previous process found that the
// pinset had diverged, OpenRescue saves the pinset; call it before the raft log is opened.
func OpenRescue(fs vfs.FS, dir string, pinset Pinset, wall func() time.Time, logger *slog.Logger) (*Rescue, error) {
	r := &Rescue{fs: fs, dir: dir, pinset: pinset, wall: wall, logger: logger}
	found, err := r.readMarker()
	if oserror.IsNotExist(err) {
		return r, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w; this peer was replacing a diverged pinset: start it again, and if that does not help, "+
			"remove it with 'cluster-ctl peers rm' and let it join again with a new data directory", fs.PathJoin(dir, markerFile), err)
	}
	r.marker = &found
	if found.Saved != "" {
		return r, nil
	}
	if err = r.save(&found); err != nil {
		return nil, err
	}
	return r, r.writeMarker(found)
}

func (r *Rescue) readMarker() (m marker, err error) {
	file, err := r.fs.Open(r.fs.PathJoin(r.dir, markerFile))
	if err != nil {
		return m, err
	}
	defer file.Close()
	err = json.NewDecoder(file).Decode(&m)
	return m, err
}

func (r *Rescue) writeMarker(m marker) error {
	data, err := json.Marshal(m)
	if err == nil {
		err = atomicfile.Replace(r.fs, r.fs.PathJoin(r.dir, markerFile), data)
	}
	if err != nil {
		return fmt.Errorf("record that this peer's pinset has diverged: %w", err)
	}
	return nil
}

func (r *Rescue) current() (m marker, pending bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.marker == nil {
		return marker{}, false
	}
	return *r.marker, true
}

// Pending reports whether this peer's pinset was found to differ from the cluster's and has not
// been completely replaced yet.
func (r *Rescue) Pending() bool {
	_, pending := r.current()
	return pending
}

// Saved returns the path of the file with the pinset that is being replaced.
func (r *Rescue) Saved() string {
	m, _ := r.current()
	return r.path(m.Saved)
}

// Resyncing reports whether this process must discard its log and wait for a snapshot.
func (r *Rescue) Resyncing() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.marker != nil && r.marker.Resync && !r.restart
}

func (r *Rescue) restartDue() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.restart
}

// begin writes the marker and requests a restart.
func (r *Rescue) begin(m marker) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.marker != nil {
		return nil
	}
	if err := r.writeMarker(m); err != nil {
		return err
	}
	r.marker, r.restart = &m, true
	return nil
}

// requestResync records on disk that the next start must replace the pinset from the leader's
// snapshot. It returns ErrDiverged if that succeeded.
func (r *Rescue) requestResync() error {
	if err := r.begin(marker{Resync: true}); err != nil {
		return err
	}
	return ErrDiverged
}

// BeforeRestore saves a pinset that a snapshot with a different history is about to replace.
func (r *Rescue) BeforeRestore() error {
	if m, _ := r.current(); m.Saved != "" {
		return nil
	}
	var m marker
	if err := r.save(&m); err != nil {
		return err
	}
	return r.begin(m)
}

func (r *Rescue) path(name string) string { return r.fs.PathJoin(r.dir, savedDir, name) }

// savedFiles lists the saved pinsets, oldest first.
func (r *Rescue) savedFiles() ([]string, error) {
	names, err := r.fs.List(r.fs.PathJoin(r.dir, savedDir))
	if oserror.IsNotExist(err) {
		return nil, nil
	}
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool {
		return !strings.HasPrefix(name, savedPrefix) || !strings.HasSuffix(name, savedSuffix)
	}), err
}

// save writes the pinset to a new file and describes that file in m.
func (r *Rescue) save(m *marker) error {
	dir := r.fs.PathJoin(r.dir, savedDir)
	earlier, err := r.savedFiles()
	if err == nil && len(earlier) >= maxSaved {
		err = fmt.Errorf("%s already holds %d saved pinsets, so this peer keeps diverging; "+
			"check its memory and disk, move those files away and restart it", dir, len(earlier))
	}
	if err == nil {
		err = atomicfile.MakeDir(r.fs, dir)
	}
	name := fmt.Sprintf("%s%s-%d%s", savedPrefix, r.wall().UTC().Format("20060102T150405Z"), r.pinset.Applied(), savedSuffix)
	if err == nil {
		err = r.export(name, func(each func(backup.Record) error) error {
			return backup.Dump(context.Background(), r.pinset, r.wall(), func(uint64) error { return nil }, each)
		})
	}
	if err != nil {
		return fmt.Errorf("save this peer's diverged pinset: %w", err)
	}
	r.logger.Error("this peer's pinset diverged from the cluster's and was saved; it is replaced now", "file", r.path(name))
	m.Saved = name
	if m.Omitted, err = r.omitted(); err != nil {
		r.logger.Warn("cannot list the webhooks and records with a secret, which the saved pinset omits", "err", err)
	}
	return nil
}

func (r *Rescue) export(name string, records func(each func(backup.Record) error) error) error {
	return backup.WriteFile(r.fs, r.path(name), func(out io.Writer) error {
		lines := backup.NewWriter(out)
		if err := records(lines.WriteRecord); err != nil {
			return err
		}
		return lines.End()
	})
}

// Finish ends the replacement. Call it when the pinset contains all committed entries. It returns
// ErrDiverged if this process found the divergence, because the peer must restart first.
func (r *Rescue) Finish(ctx context.Context) error {
	if r.restartDue() {
		return ErrDiverged
	}
	m, pending := r.current()
	if !pending {
		return nil
	}
	if err := r.saveMissing(ctx, m.Saved); ctx.Err() != nil {
		return ctx.Err()
	} else if err != nil {
		r.logger.Warn("cannot list the pins that only the diverged pinset had; the complete file remains",
			"file", r.path(m.Saved), "err", err)
	}
	if err := r.saveOmitted(m); err != nil {
		r.logger.Warn("cannot list the secrets that only the diverged pinset had; check that the cluster has these", "names", m.Omitted, "err", err)
	}
	if err := errors.Join(r.fs.Remove(r.fs.PathJoin(r.dir, markerFile)), atomicfile.SyncDir(r.fs, r.dir)); err != nil {
		return fmt.Errorf("record that this peer's pinset was replaced: %w", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.marker = nil
	return nil
}

// Conditions returns an alert for each saved pinset, until the operator removes its file.
func (r *Rescue) Conditions() []api.Condition {
	m, _ := r.current()
	names, _ := r.savedFiles() // after an error, the next report lists them
	var found []api.Condition
	for _, name := range names {
		detail, remedy := r.describe(name, name == m.Saved)
		omitted := r.path(omittedName(name))
		if _, err := r.fs.Stat(omitted); err == nil {
			detail += ". Webhooks or records with a secret that only this peer had were not saved"
			remedy = "Add those listed in " + omitted + " again if they are needed, and remove that list. " + remedy
		}
		found = append(found, alerts.Raise(api.Condition{Name: api.AlertDiverged, Subject: r.path(name), Detail: detail, Remedy: remedy})...)
	}
	return found
}

func (r *Rescue) describe(name string, replacing bool) (detail, remedy string) {
	text := "this peer's pinset diverged from the cluster's, " +
		"for example because a peer was started from an old copy of its data directory. It was saved to " + r.path(name)
	if replacing {
		return text + " and is being replaced; until then the peer serves no requests. It needs a leader among the other voters",
			"Afterwards 'cluster-service state import' of that file restores the pins that the cluster lacks."
	}
	text += " and was replaced"
	missing := r.path(missingName(name))
	if _, err := r.fs.Stat(missing); err != nil {
		return text, "To restore pins, records or their settings from it, run 'cluster-service state import " + r.path(name) +
			"' on this peer. Remove the file to end this alert."
	}
	return text + ". The cluster lacks some of its pins, namespaces, tokens or records, and this peer keeps the content that it had of the pins",
		"To restore them, run 'cluster-service state import " + missing +
			"' on this peer (this also restores those that were removed in the meantime). Then remove both files to end this alert."
}

package dirsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/content/dagbuild"
	"github.com/holdfast-ipfs/holdfast/internal/content/filetree"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Cluster is the part of client.Client that a sync uses.
type Cluster interface {
	Allocation(context.Context, api.Cid) (api.Pin, error)
	Allocations(context.Context, api.PinFilter) iter.Seq2[api.Pin, error]
	Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
	Stat(ctx context.Context, path string) (api.Entry, error)
	List(ctx context.Context, path string, page api.Page) iter.Seq2[api.Entry, error]
	OwnedName(context.Context, string) (api.OwnedName, error)
	PublishOwnedName(context.Context, api.NamePublish) (api.OwnedName, error)
	UnpinPath(context.Context, string, client.UnpinOptions) (api.PinResult, error)
	SyncVersions(context.Context, string) ([]api.SyncVersion, error)
	SyncOptions(context.Context, string) (api.SyncOptions, error)
	SaveSyncOptions(context.Context, api.SyncOptions) error
	SyncCheck(ctx context.Context, pin api.SyncPin, version api.Cid, size uint64) (api.SyncCheck, error)
	SyncLinks(context.Context, api.Cid, []string) iter.Seq2[api.BlockLinks, error]
	SyncUpload(context.Context, api.SyncPin, io.Reader) (api.AddedOutput, error)
	SyncPromote(context.Context, api.SyncPin, api.Cid) error
	SyncRetire(context.Context, api.SyncRetention) ([]api.SyncVersion, error)
	SyncDropParts(context.Context, string) error
}

// Options describe one run.
type Options struct {
	Path      string
	Hidden    bool          // include dot files
	Params    api.AddParams // the format of the DAG, and the options of the pin with its Name
	Keep      int           // versions, with the new one; 0 keeps all
	Force     bool          // retire protected versions too, and accept a tree that looks incomplete as a successor
	Publish   string        // an owned name, or ""
	Saved     Saved         // what is to stay with the name; see Recall
	DryRun    bool
	Verify    bool           // reuse the blocks of a pin only after its holders have hashed them
	PartBytes uint64         // size of the first parts; 0 means 8 MiB
	Progress  func(Progress) // never called concurrently; may be nil
	Asking    func()         // called before each attempt of a step that waits for the cluster; may be nil
	Retrying  func(error)    // called when a step first fails and will be repeated; may be nil

	Ignore  func(root, below string, isDir bool) bool // as in filetree.Options
	Include func(root, below string, isDir bool) bool // as in filetree.Options
	Settle  time.Duration                             // as in filetree.Options; it also scales the pause between scans
	Writers *filetree.Writers                         // as in filetree.Options
}

// Progress counts the bytes that have been read, and then those that have been sent.
type Progress struct {
	Sending     bool
	Done, Total uint64 // Total is 0 while reading
	Blocks      int    // built so far, while reading
}

// Result is what a run did, or what a dry run would do.
type Result struct {
	Name        string    `json:"name"`
	Cid         api.Cid   `json:"cid"`
	Previous    api.Cid   `json:"previous"` // the newest version before the run; equal to Cid if no file changed
	Files       uint64    `json:"files"`
	NewBytes    uint64    `json:"new_bytes"` // of distinct blocks
	ReusedBytes uint64    `json:"reused_bytes"`
	Retired     []api.Cid `json:"retired"`
	Published   string    `json:"published,omitempty"` // /ipns/KEY
	DryRun      bool      `json:"dry_run,omitempty"`
	Warnings    []string  `json:"warnings,omitempty"`

	OptionsChanged bool `json:"options_changed,omitempty"` // Cid equals Previous, but its pin gets other options

	DotFiles string `json:"-"` // as in filetree.Report
}

const (
	maxScans    = 3  // of files that keep changing
	maxFailures = 10 // of one step; the pauses outlast the detection of a lost peer
	// maxFailing ends the repetition of a step whose attempts each wait for long before they fail.
	maxFailing = time.Minute
)

// ErrEmpty guards against replacing a version with the output of a failed build, or with an unused mount point.
var ErrEmpty = refusef("the directory has no files, so the previous version stays; check the path, --hidden and --ignore, or replace it with --force")

// RefusedError is the error of a run that has found a fault in its source, and has stored no version.
type RefusedError struct{ error }

func refusef(format string, args ...any) error { return RefusedError{fmt.Errorf(format, args...)} }

type run struct {
	Options
	cluster Cluster
	tree    *tree
	result  Result

	newOptions bool       // they differ from those of the previous version
	scopes     api.Scopes // of the token
	published  api.Path   // the target of the published name before the run
	namePins   bool       // the published name pins its target
	refusal    error      // of the token, which a dry run reports after its result

	mostFiles, mostBytes uint64    // of any scan
	deleted              bool      // a scan ended with filetree.ErrDeleted
	doubt                string    // see checkSource
	marked               bool      // the version is stored with managed.SyncHeldBackKey
	larger               []api.Cid // the held-back versions from which the tree has shrunk sharply

	failures     int    // of the current step
	sent, toSend uint64 // bytes of blocks
	hasParts     bool
	compared     []api.Cid        // the pins whose blocks were taken to be present
	distrusted   map[api.Cid]bool // those of them that may have lost a block
	verified     map[api.Cid]bool // those that need no further verification
}

// Run makes the files at o.Path the newest version of their name. After an error, the older versions are still
// pinned unless the new one is complete or makeRoom has retired them, and the next run continues.
func Run(ctx context.Context, cluster Cluster, o Options) (Result, error) {
	format, err := dagbuild.NewFormat(o.Params)
	if err != nil {
		return Result{}, api.Errorf(api.CodeInvalid, "cannot sync: %w", err)
	}
	if o.PartBytes = cmp.Or(o.PartBytes, defaultPartBytes); o.Progress == nil {
		o.Progress = func(Progress) {}
	}
	r := &run{Options: o, cluster: cluster, distrusted: map[api.Cid]bool{}, verified: map[api.Cid]bool{},
		result: Result{Name: o.Params.Name, DryRun: o.DryRun, Retired: []api.Cid{}}}
	if err := r.begin(ctx); err != nil {
		return r.result, err
	}
	if err := r.scanAndStore(ctx, &format); err != nil {
		if !o.DryRun && len(r.result.Retired) > 0 {
			err = fmt.Errorf("the unpublished versions %v were retired to make room, but: %w", r.result.Retired, err)
		}
		return r.result, err
	}
	for _, text := range r.tree.Warnings {
		r.warn(text)
	}
	r.reportDoubt()
	r.result.DotFiles = r.tree.DotFiles
	r.result.NewBytes = min(r.sent, r.tree.bytes)
	r.result.ReusedBytes = r.tree.bytes - r.result.NewBytes
	r.result.OptionsChanged = r.newOptions && r.result.Cid == r.result.Previous
	if o.DryRun {
		return r.result, r.predict(ctx)
	}
	if err := r.retry(ctx, r.finish); err != nil {
		return r.result, fmt.Errorf("%s was stored, but: %w", r.result.Cid, err)
	}
	return r.result, nil
}

// scanAndStore starts over when files change. The last scan stores files that still grow as they are, and fails if one is rewritten.
func (r *run) scanAndStore(ctx context.Context, format *dagbuild.Format) (err error) {
	var vanished []string
	var copySince time.Time
	began := time.Now()
	for scans := 1; ; scans++ {
		if r.tree, err = scan(ctx, r.Options, format, copySince); err == nil {
			r.result.Cid, r.result.Files = api.NewCid(r.tree.root), r.tree.files
			r.mostFiles, r.mostBytes = max(r.mostFiles, r.tree.files), max(r.mostBytes, r.tree.bytes)
			if r.tree.AddVanished(vanished); len(r.tree.Incomplete) > 0 && scans < maxScans {
				vanished, err = r.tree.Vanished, errChanged
			} else {
				err = r.retry(ctx, r.store)
			}
			r.tree.spool.close()
		}
		deleted := errors.Is(err, filetree.ErrDeleted)
		if scans == maxScans || !deleted && !errors.Is(err, errChanged) && !errors.Is(err, filetree.ErrChanged) && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		r.deleted = r.deleted || deleted
		if scans == maxScans-1 { // the last scan must not depend on a second read of a file that keeps changing
			copySince = began.Add(-time.Minute)
		}
		if gone, ok := errors.AsType[*vanishedError](err); ok { // the next scan may meet the next temporary file
			vanished, copySince = append(vanished, gone.path), began.Add(-time.Minute)
		}
		if !backoff.Sleep(ctx, time.Duration(4*scans)*r.Settle) { // lets the writer finish
			return err
		}
	}
}

// mayBeOlderPeer reports whether err may come from a peer that a load balancer chose during an upgrade.
func mayBeOlderPeer(err error) bool {
	return api.CodeOf(err) == api.CodeUnsupported || errors.Is(err, api.ErrNotFound)
}

// store pins the tree as the newest version.
func (r *run) store(ctx context.Context) error {
	pins, err := r.admit(ctx)
	if err != nil {
		return err
	}
	base, err := r.compare(ctx, pins)
	if err != nil {
		return err
	}
	listed := func(c api.Cid, part bool) bool {
		return slices.ContainsFunc(pins, func(pin api.SyncVersion) bool { return pin.Cid == c && pin.Part == part })
	}
	switch r.hasParts = slices.ContainsFunc(pins, isPart); {
	case r.DryRun:
		r.sent = sizeOf(r.tree.missing())
		if r.doubt == "" {
			r.noteRetired(r.surplus(pins, r.result.Cid))
		}
		return nil
	case base == r.result.Cid && listed(base, false) && !r.distrusted[base]:
		check, _ := r.cluster.SyncCheck(ctx, r.pin(), base, r.tree.bytes) // only for its warning
		r.warn(check.Warning)
		return r.cluster.SyncPromote(ctx, r.pin(), base)
	}
	if err = r.upload(ctx, base, listed(base, true)); errors.Is(err, api.ErrConflict) {
		r.warn("the cluster lacked a block of an earlier upload, so all blocks were sent again")
		for _, pin := range r.compared {
			r.distrusted[pin] = true
		}
	}
	if api.CodeOf(err) != api.CodeOverQuota || !r.result.Previous.Defined() {
		return err
	}
	if made, failure := r.makeRoom(ctx, pins); failure != nil {
		return failure
	} else if made {
		r.sent = 0
		return r.store(ctx)
	}
	r.warn("the quota must hold the new version in full beside the previous one, however little has changed")
	return err
}

func (r *run) pin() api.SyncPin {
	pin := api.SyncPin{Options: r.Params.PinOptions, ExpireIn: r.Params.ExpireIn}
	if r.marked {
		pin.Options.Metadata = withMark(pin.Options.Metadata)
	}
	return pin
}

// retry repeats a step after the loss of a peer or a concurrent change.
func (r *run) retry(ctx context.Context, step func(context.Context) error) error {
	passing := []api.Code{api.CodeUnavailable, api.CodeNoLeader, api.CodeUnknownOutcome, api.CodeRateLimited, api.CodeConflict}
	pause := backoff.New(100*time.Millisecond, 4*time.Second)
	var firstFailure time.Time
	for r.failures = 0; ; {
		if r.Asking != nil {
			r.Asking()
		}
		before := r.sent
		err := step(ctx)
		if ctx.Err() != nil || !mayBeOlderPeer(err) && !slices.Contains(passing, api.CodeOf(err)) {
			return err
		}
		if r.sent > before && r.sent <= r.tree.bytes { // progress, and not the same blocks again
			r.failures = 0
			pause.Reset()
		}
		if r.failures == 0 && r.Retrying != nil && !errors.Is(err, api.ErrConflict) { // a conflict is resolved at once
			r.Retrying(err)
		}
		if r.failures++; r.failures == 1 {
			firstFailure = time.Now()
		}
		if r.failures == maxFailures || time.Since(firstFailure) >= maxFailing || !pause.Wait(ctx) {
			return err
		}
	}
}

func (r *run) warn(text string) {
	if text != "" && !slices.Contains(r.result.Warnings, text) {
		r.result.Warnings = append(r.result.Warnings, text)
	}
}

package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"filippo.io/age"
	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/secrets"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/cidform"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// Snapshot reads one snapshot of an archive.
type Snapshot interface {
	Pinset(context.Context) (*os.File, error)
	Secrets(context.Context) ([]byte, error)
	Measure(context.Context, archive.Root) (archive.Extent, error)
	List(ctx context.Context, roots []archive.Root, limit int) iter.Seq2[[]archive.ListedBlock, error]
	Blocks(ctx context.Context, roots []archive.Root, verify bool) iter.Seq2[blocks.Block, error]
}

// Cluster is a client of an administrator that sees the pins of all namespaces.
type Cluster interface {
	BackupPinset(context.Context) (api.BackupInfo, io.ReadCloser, error)
	RestoreTenants(context.Context) (io.ReadCloser, error)
	RestoreCheck(context.Context, []api.Cid) ([]api.RestoreState, error)
	RestoreBlocks(context.Context, []api.Cid) ([]api.Cid, error)
	RestoreRecords(context.Context, []byte) (api.RestoreResult, error)
	RestoreContent(context.Context, io.Reader) (api.RestoreResult, error)
	RestoreSecrets(context.Context, []byte) (api.RestoreResult, error)
	Peers(context.Context) iter.Seq2[api.ID, error]
	StatusAll(context.Context, api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error]
}

// Options controls a restore. Its functions are not called concurrently.
type Options struct {
	// Into, if set, is the only namespace to restore. From is the one whose pins go there, if that is another.
	From, Into                string
	Cids                      []api.Cid // if there are any, only their pins are restored
	Identities                []age.Identity
	SkipSecrets               bool
	RestoreTokens, SkipTokens bool
	AllowOpen                 bool           // restore into a cluster that is more open than the saved one
	Change                    func(*api.Pin) // may be nil
	ExtendExpiry              time.Duration  // if not 0, no restored pin expires sooner, even if it has expired
	Now                       time.Time      // the cluster's time, by which pins expire; if zero, this machine's
	DryRun                    bool
	Written                   time.Time     // when the snapshot began
	DistinctBytes             uint64        // of the snapshot, with each block once; 0 if unknown
	WaitTimeout               time.Duration // 0 means no limit
	Drill                     bool          // leave out what acts outside the cluster: names, publications and webhooks
	TakeOver                  bool          // names override the records of the original cluster
	importer.Choices

	Log     io.Writer                // receives notes for the user
	Failure func(api.RestoreFailure) // receives each item that is not restored completely
	// Progress, if not nil, receives the bytes of content that are done, which takes time to total. Waiting,
	// if not nil, then receives the number of CIDs whose holders have finished.
	Progress, Waiting func(done, total uint64)
}

// Summary counts what a restore has done, or what a dry run would do.
type Summary struct {
	Pins       uint64 `json:"pins"`       // pins and claims that were selected
	Complete   uint64 `json:"complete"`   // those whose content the cluster had
	Pinned     uint64 `json:"pinned"`     // those that are pinned after their content was sent; in a dry run, that would be
	Skipped    uint64 `json:"skipped"`    // those that stay out, because they or their namespace were withdrawn
	Bytes      uint64 `json:"bytes"`      // of content sent
	Namespaces int    `json:"namespaces"` // created or changed
	Tokens     int    `json:"tokens"`     // added
	Records    int    `json:"records"`    // such as follows and deny rules
	Secrets    int    `json:"secrets"`    // IPNS names and webhooks
	Trees      uint64 `json:"mfs_trees"`  // pins of a peer's MFS
	Expired    uint64 `json:"expired"`    // pins of any namespace that were skipped
	Trashed    uint64 `json:"trashed"`    // selected pins that are entries of a trash
	Failures   uint64 `json:"failures"`   // calls of Options.Failure

	Standby int               `json:"standby_names,omitempty"` // names that do not override the records of the original cluster
	Changes []importer.Change `json:"changes,omitempty"`
	Space   *Space            `json:"space,omitempty"` // only in a dry run
	// Shortfall says that saved state stays out although Options.Choices do not ask for that.
	Shortfall error `json:"-"`
}

// ErrWaitTimeout means that Options.WaitTimeout has expired.
var ErrWaitTimeout = errors.New("timed out")

// run is one restore. It implements importer.Pinset.
type run struct {
	Options
	snapshot Snapshot
	cluster  Cluster
	stop     context.CancelCauseFunc // ends the run, so that the importer does not retry what has been retried
	slots    chan struct{}           // one for each request with content
	secrets  secrets.Contents
	denied   map[string]bool // the multihashes that the restored rules deny

	mu          sync.Mutex
	summary     Summary
	done, total uint64 // bytes, for Progress
	sent        *spool
}

// Run restores a snapshot. It checks the options and the secrets before it changes anything. A pin or a secret
// that cannot be restored is passed to Options.Failure and is no error. The summary is also valid after an error.
func Run(ctx context.Context, snapshot Snapshot, cluster Cluster, options Options) (Summary, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	r := &run{Options: options, snapshot: snapshot, cluster: cluster, stop: stop, slots: make(chan struct{}, maxRequests)}
	err := r.restore(ctx)
	return r.summary, err
}

func (r *run) restore(ctx context.Context) (err error) {
	if r.secrets, err = r.openSecrets(ctx); err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	export, err := r.snapshot.Pinset(ctx)
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	defer export.Close()
	imported, err := r.plan(ctx, export)
	if err != nil {
		return err
	}
	if r.sent, err = newSpool(); err != nil {
		return err
	}
	defer r.sent.close()
	if r.DryRun {
		imported.Log, imported.AfterPins = io.Discard, nil
		r.summary.Secrets += len(r.secrets.Records) + len(r.secrets.Webhooks)
		r.summary.Space = r.readSpace(ctx)
		defer r.warnOfSpace()
		return imported.Apply(ctx)
	}
	if err := imported.Apply(ctx); err != nil {
		return err
	}
	if err := r.wait(ctx); err != nil {
		return err
	}
	return r.storeWebhooks(ctx)
}

// plan checks the pinset of the snapshot, and compares it and the secrets with the cluster.
func (r *run) plan(ctx context.Context, export io.ReadSeeker) (*importer.Importer, error) {
	options := importer.Options{Rules: backup.Rules{Now: cmp.Or(r.Now, time.Now()), Change: r.Change}, From: r.From, Into: r.Into,
		RestoreTokens: r.RestoreTokens, SkipTokens: r.SkipTokens, AllowOpen: r.AllowOpen, Log: lockedWriter{&r.mu, r.Log},
		Snapshot: true, Written: r.Written, BatchPins: 2 * groupPins, Trusted: true, DenyFirst: true, AfterPins: r.storeKeys,
		Choices: r.Choices, Drill: r.Drill, Secrets: r.savedSecrets(), ImportPresent: r.importPresent}
	if r.ExtendExpiry > 0 {
		options.Rules.MinExpiry = options.Rules.Now.Add(r.ExtendExpiry).Truncate(time.Second)
	}
	wanted, found := map[api.Cid]bool{}, map[api.Cid]bool{}
	for _, c := range r.Cids {
		wanted[c], wanted[otherForm(c)] = true, true
		options.Only = func(c api.Cid) bool { return wanted[c] }
	}
	pinned, err := r.check(ctx, slices.Collect(maps.Keys(wanted)))
	if err != nil {
		return nil, err
	}
	options.NonePinned = len(wanted) > 0 && len(pinned) == 0
	var last api.Cid
	options.Visit = func(pin api.Pin) {
		if trash.Is(pin.Namespace) {
			r.summary.Trashed++
		}
		if wanted[pin.Cid] {
			found[pin.Cid] = true
		}
		if pin.Cid != last && r.Progress != nil { // the claims on a CID are adjacent
			extent, _ := r.snapshot.Measure(ctx, rootOf(pin.Cid, pin.Mode)) // the restore of the pin reports an error
			last, r.total = pin.Cid, r.total+extent.Bytes
		}
	}
	imported := importer.New(export, options)
	err = imported.Check()
	if i := slices.IndexFunc(r.Cids, func(c api.Cid) bool { return !found[c] && !found[otherForm(c)] }); i >= 0 && (err == nil || len(found) == 0) {
		return nil, errors.Join(api.Errorf(api.CodeNotFound, "nothing was changed: the snapshot has no pin of %s in %s, or it has expired; "+
			"choose another snapshot from 'cluster-ctl backup ls', or use --extend-expiry", r.Cids[i], cmp.Or(r.From, r.Into, "any namespace")), err)
	}
	if err == nil {
		err = imported.Plan(ctx, r)
	}
	r.summary.Pins, r.summary.Namespaces, r.summary.Tokens, r.summary.Records = imported.Planned()
	r.summary.Skipped, r.summary.Shortfall = imported.Skipped(), imported.Shortfall()
	r.summary.Pins += r.summary.Skipped
	r.summary.Expired, r.summary.Changes = imported.Expired(), imported.Changes()
	r.denied = map[string]bool{}
	for _, c := range imported.Denied() {
		r.denied[string(c.Hash())] = true
	}
	r.chooseSecrets(imported)
	return imported, err
}

// otherForm returns the CID of the other version for the same content, or c if there is none.
func otherForm(c api.Cid) api.Cid {
	if other, exists := cidform.Other(c.Cid); exists {
		return api.NewCid(other)
	}
	return c
}

func rootOf(c api.Cid, mode api.PinMode) archive.Root {
	return archive.Root{Cid: c.Cid, Depth: mode.MaxDepth()}
}

// update changes the summary or the progress.
func (r *run) update(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := r.done
	if change(); r.done != before && r.Progress != nil {
		r.Progress(min(r.done, r.total), r.total)
	}
}

func (r *run) fail(failure api.RestoreFailure) {
	r.update(func() {
		r.summary.Failures++
		r.Failure(failure)
	})
}

type lockedWriter struct {
	mu *sync.Mutex
	to io.Writer
}

func (w lockedWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.to.Write(p)
}

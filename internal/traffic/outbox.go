package traffic

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/semaphore"

	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	saveInterval = 5 * time.Second // a crash loses the counts of this time
	stopTimeout  = 2 * time.Second // for the leader to collect the counts of a stopping peer
	maxBatch     = 20_000          // counts
	maxFileBytes = 256 << 20
)

// OutboxDeps are the dependencies of an Outbox.
type OutboxDeps struct {
	Self    peer.ID
	Counter *Counter
	FS      vfs.FS
	Path    string
	// HandOver has the leader collect this peer's counts now.
	HandOver func(context.Context) error
	Wall     func() time.Time
	Logger   *slog.Logger
}

// Outbox keeps a peer's counts in a file until the leader has committed them.
type Outbox struct {
	deps OutboxDeps

	lock     *semaphore.Weighted // it is held across disk writes
	file     outboxFile
	restored []ops.TrafficCount // the open counts of the last process, until Take has shown that the file was current
	loaded   bool
	dirty    bool
}

// outboxFile is the stored form of an Outbox.
type outboxFile struct {
	Peer   string             `json:"peer"`
	Number uint64             `json:"number"` // of the last batch
	Batch  []ops.TrafficCount `json:"batch"`  // empty once it is known to be committed
	Open   []ops.TrafficCount `json:"open"`   // in no batch yet
}

// NewOutbox returns an Outbox, which reads its file at its first use.
func NewOutbox(deps OutboxDeps) *Outbox { return &Outbox{deps: deps, lock: semaphore.NewWeighted(1)} }

// Run saves new counts until ctx is cancelled. Then it hands them to the leader, because this peer may not return.
func (o *Outbox) Run(ctx context.Context) {
	worker.Every(ctx, saveInterval, func(ctx context.Context) error {
		_, err := o.checkpoint(ctx)
		return err
	})
	ctx = context.WithoutCancel(ctx)
	pending, unsaved := o.checkpoint(ctx)
	if !pending {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	if err := o.deps.HandOver(ctx); err != nil && unsaved != nil {
		o.deps.Logger.Warn("the latest traffic of this peer will not be billed", "err", errors.Join(err, unsaved))
	} else if err != nil {
		o.deps.Logger.Info("the latest traffic of this peer will be billed after its next start", "reason", err)
	}
}

// checkpoint saves the new counts, and reports whether any may be uncommitted.
func (o *Outbox) checkpoint(ctx context.Context) (pending bool, _ error) {
	if err := o.lock.Acquire(ctx, 1); err != nil {
		return false, err
	}
	defer o.lock.Release(1)
	if err := o.refresh(); err != nil {
		return true, err
	}
	return len(o.file.Batch)+len(o.file.Open)+len(o.restored) > 0, o.save()
}

// Take returns the batch that follows the one with the number committed. It is empty if nothing was served.
func (o *Outbox) Take(ctx context.Context, committed uint64) (ops.TrafficBatch, error) {
	if err := o.lock.Acquire(ctx, 1); err != nil {
		return ops.TrafficBatch{}, err
	}
	defer o.lock.Release(1)
	if err := o.refresh(); err != nil {
		return ops.TrafficBatch{}, err
	}
	f := &o.file
	if committed > f.Number { // the file was an old copy, whose counts have been in later batches
		f.Number, o.restored, o.dirty = committed, nil, true
	}
	if len(o.restored) > 0 {
		f.Open, o.restored = merged(f.Open, o.restored), nil
	}
	if committed == f.Number && len(f.Batch) > 0 {
		f.Batch, o.dirty = nil, true
	}
	if n := min(len(f.Open), maxBatch); len(f.Batch) == 0 && n > 0 {
		f.Number, f.Batch, f.Open, o.dirty = f.Number+1, f.Open[:n], f.Open[n:], true
	}
	_ = o.save() // Run reports a failure. Billing goes on with a full disk, since an old file is recognized.
	return ops.TrafficBatch{Number: f.Number, Counts: f.Batch, More: len(f.Open) > 0}, nil
}

// refresh adds the counter's new bytes to the open counts.
func (o *Outbox) refresh() error {
	if added := o.deps.Counter.drain(dayOf(o.deps.Wall())); len(added) > 0 {
		o.file.Open, o.dirty = merged(o.file.Open, added), true
	}
	if o.loaded {
		return nil
	}
	return o.load()
}

// load gives up on a damaged file, but not on one that it cannot read now.
func (o *Outbox) load() error {
	data, err := readLimited(o.deps.FS, o.deps.Path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the saved traffic counts; make %s readable, or delete it: %w", o.deps.Path, err)
	}
	o.file.Peer, o.loaded = o.deps.Self.String(), true
	var saved outboxFile
	switch invalid := json.Unmarshal(data, &saved); {
	case err != nil: // there is no file yet
	case invalid != nil:
		o.deps.Logger.Warn("the saved traffic counts are damaged; what the leader had not collected will not be billed", "file", o.deps.Path, "err", invalid)
	case saved.Peer == o.file.Peer: // otherwise the directory has a new identity, and the counts may have been committed
		o.file.Number, o.file.Batch, o.restored = saved.Number, saved.Batch, saved.Open
	}
	return nil
}

func readLimited(from vfs.FS, path string) ([]byte, error) {
	file, err := from.Open(path)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(file, maxFileBytes))
	return data, errors.Join(err, file.Close())
}

func (o *Outbox) save() error {
	if !o.dirty {
		return nil
	}
	saved := o.file
	if len(o.restored) > 0 {
		saved.Open = merged(saved.Open, o.restored)
	}
	if err := atomicfile.ReplaceWith(o.deps.FS, o.deps.Path, func(w io.Writer) error { return json.NewEncoder(w).Encode(saved) }); err != nil {
		return fmt.Errorf("save the traffic counts: %w", err)
	}
	o.dirty = false
	return nil
}

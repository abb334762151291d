package node

import (
	"context"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// Delays before failed work on the disks is tried again. An attempt may scan the pack index.
const (
	diskLossRetry   = 10 * time.Second
	diskRetireRetry = time.Minute
	diskCopiesRetry = 10 * time.Minute
)

// errDiskLost fails a write or a pin whose blocks may have been on a disk that has failed since.
var errDiskLost = api.Errorf(api.CodeUnavailable, "a disk of this peer failed meanwhile, so some of the blocks may be lost; try again")

// Disks describes the directories that hold the node's packs, the repository's own first, as of the
// last CheckDisks. It is empty while the node is not open, and for a repository without packs, such as flatfs.
func (n *Node) Disks() []api.Disk {
	o := n.ops.current()
	if o == nil || o.store.Disks() == nil {
		return nil
	}
	return o.store.Disks().List()
}

// CheckDisks starts to measure and test each disk, and to reopen those that have come back. It does
// not wait. With Config.Disks, call it every few seconds; otherwise only reads and writes notice a failure.
func (n *Node) CheckDisks() {
	if o := n.ops.current(); o != nil && o.store.Disks() != nil {
		o.store.Disks().Check()
	}
}

// ChangeDisk retires the disk req.Path, or takes it into use. A retirement continues in the background,
// also after a restart, and Disks shows its progress. Errors: not_found; no_space if the blocks do not
// fit on the other disks; conflict if the disk's state does not allow the change.
func (n *Node) ChangeDisk(ctx context.Context, req api.DiskRequest) error {
	if err := req.Validate(); err != nil {
		return err
	}
	o, ctx, done, err := n.ops.begin(ctx, "change disk "+req.Path)
	if err != nil {
		return err
	}
	defer done()
	disks := o.store.Disks()
	switch {
	case disks == nil:
		return api.Errorf(api.CodeUnsupported, "this peer's IPFS repository does not keep its blocks in packs, so it cannot have several disks")
	case req.Retire:
		err = disks.Retire(req.Path, req.Force)
	case req.Use:
		err = disks.Use(ctx, req.Path)
	}
	o.space.Invalidate()
	return err
}

// configureDisks records c.Disks in the repository, before it is opened.
func (c Config) configureDisks() error {
	id, err := readPeerID(c.Dir)
	if err != nil {
		return err
	}
	return blockrepo.ConfigureDisks(vfs.Default, c.Dir, id.String(), c.Disks)
}

// diskLosses returns blockrepo.Disks.Losses, or 0 while the node is not open.
func (n *Node) diskLosses() uint64 {
	if o := n.ops.current(); o != nil {
		return o.store.Disks().Losses()
	}
	return 0
}

// unlessDiskLost returns a function that calls sync, and fails if a disk was lost since now.
func (o *openNode) unlessDiskLost(sync func() error) func() error {
	before := o.store.Disks().Losses()
	return func() error {
		if err := sync(); err != nil || o.store.Disks().Losses() == before {
			return err
		}
		return errDiskLost
	}
}

// runDisks checks the pack files, and acts on lost, returning and retiring disks until ctx ends.
func (n *Node) runDisks(ctx context.Context, o *openNode) {
	disks := o.store.Disks()
	if disks == nil {
		return
	}
	disks.Check()
	states := map[string]api.DiskState{}
	reconcile := func(ctx context.Context) error {
		o.space.Invalidate()
		n.logDiskStates(disks, states)
		return disks.Reconcile(ctx)
	}
	worker.Run(ctx,
		worker.Loop("disk-changes", onSignal(disks.Changed(), diskLossRetry, reconcile)),
		worker.Loop("disk-copies", onSignal(disks.Reconciled(), diskCopiesRetry, disks.FindOnlyCopiesOnce)),
		worker.Loop("disk-retirement", onSignal(disks.RetireRequested(), diskRetireRetry, disks.MoveRetiring)))
}

// onSignal returns a loop that runs round at once, after each signal, and retry after a failure.
func onSignal(signals <-chan struct{}, retry time.Duration, round func(context.Context) error) func(context.Context) {
	return func(ctx context.Context) {
		for ctx.Err() == nil {
			err := round(ctx)
			worker.Report(ctx, err)
			var again <-chan time.Time
			if err != nil {
				again = time.After(retry)
			}
			select {
			case <-signals:
			case <-again:
			case <-ctx.Done():
			}
		}
	}
}

// logDiskStates logs the disks whose state is not the one in last, and updates last.
func (n *Node) logDiskStates(disks *blockrepo.Disks, last map[string]api.DiskState) {
	for _, d := range disks.List() {
		switch {
		case d.Repository || d.State == last[d.Path]:
		case diskRemedy(d) != "":
			n.logger.Error("a disk needs attention", "path", d.Path, "state", d.State, "why", d.Detail)
		default:
			n.logger.Info("state of a disk", "path", d.Path, "state", d.State)
		}
		last[d.Path] = d.State
	}
}

// diskConditions returns an alert for each disk that needs an operator.
func diskConditions(disks []api.Disk) (out []api.Condition) {
	for _, d := range disks {
		if remedy := diskRemedy(d); remedy != "" {
			out = append(out, alerts.Raise(api.Condition{Name: api.AlertDisk, Subject: d.Path, Remedy: remedy,
				Detail: fmt.Sprintf("the disk %s has the state %s: %s", d.Path, d.State, d.Detail)})...)
		}
	}
	return out
}

// diskRemedy returns what an operator should do about a disk, or "" if nothing.
func diskRemedy(d api.Disk) string {
	switch {
	case d.State == api.DiskMissing, d.State == api.DiskFailed:
		return "Mount or repair it, and it is used again; accept an empty replacement with 'cluster-ctl disks use', " +
			"or give it up with 'cluster-ctl disks retire --force'. It may hold the only copy of a pin, so keep it until " +
			"'cluster-ctl health check' reports no pin that is incomplete or stuck."
	case d.State == api.DiskRefused:
		return "Nothing is read from it or written to it until that is corrected."
	case d.State == api.DiskReadOnly:
		return "Make it writable, or move its blocks with 'cluster-ctl disks retire'."
	case d.State == api.DiskUnlisted:
		return "Add it to ipfs.disks again, or move its blocks with 'cluster-ctl disks retire'."
	case d.State == api.DiskRetiring && d.Detail != "":
		return "The retirement is retried every minute; 'cluster-ctl disks use' cancels it."
	}
	return ""
}

package daemon

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/divergence"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

// openRescue resumes replacing this peer's pinset if it was found to differ from the cluster's. In
// that case it removes the tracker's store, whose records follow the old pinset. The new tracker
// treats node pins that the cluster lacks as the user's own, so their content stays on this peer.
func (d *Daemon) openRescue() (err error) {
	if d.rescue, err = divergence.OpenRescue(d.seams.FS, d.opts.Dir, d.state, d.seams.Wall, d.loggerFor("replicas")); err != nil {
		return err
	}
	d.alertSources = append(d.alertSources, d.rescue.Conditions)
	if !d.rescue.Pending() {
		return nil
	}
	if err := d.seams.FS.RemoveAll(filepath.Join(d.opts.Dir, "tracker")); err != nil {
		return fmt.Errorf("remove the status store of a diverged pinset: %w", err)
	}
	return nil
}

// stateMachine is Raft's view of the pinset. Before a snapshot replaces a pinset that differs from
// the cluster's, it saves that pinset to a file.
type stateMachine struct {
	measuredPinset
	rescue *divergence.Rescue
}

func (m stateMachine) Restore(dir string) error { return m.RestoreChecked(dir, m.rescue.BeforeRestore) }

func (d *Daemon) openChecker() {
	d.checker = divergence.NewChecker(divergence.Deps{
		Self:      d.ID(),
		Format:    state.DigestFormat,
		Replica:   d.state,
		Log:       d.log,
		Rescue:    d.rescue,
		Applied:   func() uint64 { return d.log.Stats().AppliedIndex },
		Views:     func(selected func(peer.ID) bool) []api.PeerView { return d.monitor.ViewOf(selected) }, // the monitor is built later
		ReadIndex: d.readIndex,
		Logger:    d.loggerFor("replicas"),
	})
	d.alertSources = append(d.alertSources, d.checker.Conditions)
}

// readIndex makes one attempt to get from the leader an index that covers all committed entries.
func (d *Daemon) readIndex(ctx context.Context) (uint64, error) {
	if leader, known := d.log.Leader(); known && leader != d.ID() {
		return d.remote.ReadIndex(ctx, leader)
	}
	return d.log.ReadIndex(ctx)
}

// report returns the report that this peer sends to the leader.
func (d *Daemon) report(ctx context.Context) api.PeerReport {
	d.tenantFaults.Step()
	report := d.cluster.LocalReport(ctx)
	report.Replica = d.checker.Report()
	report.Settings = d.sharedSettings()
	report.Restrictions = join.RestrictionsOf(d.opts.Config, d.settings.Combined().Config.Restrictions().Credentials)
	if keys := d.naming.nodeKeys.Load(); keys != nil {
		report.NodeKeys = *keys
	}
	if n, ok := d.node.(interface{ Introduced() []string }); ok {
		report.Introduced = n.Introduced()
	}
	report.Rotations, report.Secret = d.secrets.Stored()
	report.SwarmKey = d.swarmKey
	if d.log.IsLeader() {
		report.Placing = d.placing(&report)
	}
	report.Public, report.Notices = d.publicState()
	report.Stalls = new(d.tracker.Stalls())
	tracked := d.tracker.Stats()
	report.Workload = d.httpTraffic.Workload(tracked.Pins, tracked.Pinned)
	report.Workload.TenantFailed = d.tenantFaults.Tenants(tracked.Pins)[api.StatusPinError]
	return report
}

const (
	resyncTimeout    = 5 * time.Second        // for one attempt to catch up with the leader
	resyncRetryDelay = 100 * time.Millisecond // between attempts
)

// awaitResync waits until a diverged pinset, if any, has been replaced and has caught up. The APIs
// and the components that act on the pinset start afterwards.
func (d *Daemon) awaitResync(ctx context.Context, g *worker.Group) error {
	if !d.rescue.Pending() {
		return nil
	}
	d.setStage("replacing its diverged pinset, which was saved to " + d.rescue.Saved() + "; the other voters must form a quorum for this")
	for {
		attempt, cancel := context.WithTimeout(ctx, resyncTimeout)
		err := d.cluster.Barrier(attempt)
		cancel()
		if err == nil {
			break
		}
		select {
		case err := <-g.Failed():
			return err
		default:
		}
		if !backoff.Sleep(ctx, resyncRetryDelay) {
			return ctx.Err()
		}
	}
	if err := d.rescue.Finish(ctx); err != nil {
		return err
	}
	d.log.EndResync()
	d.logger.Info("the diverged pinset was replaced", "index", d.state.Applied())
	return nil
}

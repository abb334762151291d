package daemon

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/divergence"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/state"
)

// openRescue continues the replacement of a diverged pinset, if one is under way. It removes the
// tracker's store, whose records follow the diverged pinset. A new tracker leaves the node's pins
// that the cluster lacks to the node's user, so their content stays on this peer.
func (d *Daemon) openRescue() (err error) {
	if d.rescue, err = divergence.OpenRescue(d.seams.FS, d.opts.Dir, d.state, d.seams.Wall, d.logger.With("part", "replicas")); err != nil {
		return err
	}
	d.tell = append(d.tell, d.rescue.Conditions)
	if !d.rescue.Pending() {
		return nil
	}
	if err := d.seams.FS.RemoveAll(filepath.Join(d.opts.Dir, "tracker")); err != nil {
		return fmt.Errorf("remove the status store of a diverged pinset: %w", err)
	}
	return nil
}

// rescuing is the state machine as the log sees it. It saves a diverged pinset before a snapshot replaces it.
type rescuing struct {
	measured
	rescue *divergence.Rescue
}

// Restore replaces the pinset by a checkpoint.
func (m rescuing) Restore(dir string) error { return m.RestoreChecked(dir, m.rescue.BeforeRestore) }

// openChecker builds the comparison of replicas. It may be called before the monitor exists.
func (d *Daemon) openChecker() {
	d.checker = divergence.NewChecker(divergence.Deps{Self: d.ID(), Format: state.DigestFormat, Replica: d.state, Log: d.log, Rescue: d.rescue,
		Applied:   func() uint64 { return d.log.Stats().AppliedIndex },
		Views:     func() []api.PeerView { return d.monitor.View() },
		ReadIndex: d.readIndex, Logger: d.logger.With("part", "replicas")})
	d.tell = append(d.tell, d.checker.Conditions)
}

// guardGC cancels a GC run, before it deletes anything, if the pinset that it was planned from may be wrong.
func (d *Daemon) guardGC(wanted contract.Wanted) contract.Wanted {
	return func(ctx context.Context, keep func(api.Pin) bool) error {
		if err := wanted(ctx, keep); err != nil {
			return err
		}
		return d.checker.MayDelete(ctx)
	}
}

// readIndex asks the current leader, once, for an index that covers all committed entries.
func (d *Daemon) readIndex(ctx context.Context) (uint64, error) {
	if leader, known := d.log.Leader(); known && leader != d.ID() {
		return d.remote.ReadIndex(ctx, leader)
	}
	return d.log.ReadIndex(ctx)
}

// report is what this peer sends to the leader.
func (d *Daemon) report(ctx context.Context) api.PeerReport {
	report := d.cluster.LocalReport(ctx)
	report.Replica = d.checker.Report()
	return report
}

const (
	resyncAttempt = 5 * time.Second        // limits one wait for the leader's state
	resyncRetry   = 100 * time.Millisecond // is the pause between two
)

// awaitResync returns once a diverged pinset has been replaced and has caught up, or at once if
// there is none. The parts that act on the pinset, and the APIs, start after it.
func (d *Daemon) awaitResync(ctx context.Context, s *stages) error {
	if !d.rescue.Pending() {
		return nil
	}
	d.enter("its pinset diverged from the cluster's, was saved to " + d.rescue.Saved() + " and is being replaced, which needs a majority of the voters without this peer")
	for {
		attempt, cancel := context.WithTimeout(ctx, resyncAttempt)
		err := d.cluster.Barrier(attempt)
		cancel()
		if err == nil {
			break
		}
		select {
		case err := <-s.failed:
			return err
		default:
		}
		if !backoff.Sleep(ctx, resyncRetry) {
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

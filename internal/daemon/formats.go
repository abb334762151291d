package daemon

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/node"
)

// firstClusterVersion is the only cluster version that the first release supports.
const firstClusterVersion = 1

// A data directory of the first release keeps that release's formats until the cluster version is
// raised, so that the peer can be rolled back. Two formats differ: the status store's layout, and
// pack files. The first release refuses the newer layout but would silently miss the blocks in pack
// files, so the layout always changes first.

// keepsFormats reports whether the cluster could still run the first release.
func (d *Daemon) keepsFormats() bool { return d.state.Version() == firstClusterVersion }

// applyBlockFormat allows pack files unless the status store has the old layout. Call it before the node runs.
func (d *Daemon) applyBlockFormat() error {
	if d.opts.Seams.simulated() || d.opts.Config.IPFSNode != "" {
		return nil
	}
	return node.AllowPacks(d.opts.Config.Repository(d.opts.Dir), !d.tracker.OldLayout())
}

// upgradeFormats moves to the current formats when the cluster version is raised, and then waits for ctx.
func (d *Daemon) upgradeFormats(ctx context.Context) error {
	if d.tracker.OldLayout() {
		d.logger.Info("keeping the disk formats of the first release until the cluster version is raised, so that this peer can be rolled back")
	}
	for d.tracker.OldLayout() {
		changed := d.state.Changed()
		if d.keepsFormats() {
			select {
			case <-changed:
				continue
			case <-ctx.Done():
				return nil
			}
		}
		if err := d.tracker.UpgradeLayout(); err != nil {
			return err
		}
		if err := d.applyBlockFormat(); err != nil {
			return err
		}
		d.logger.Info("the cluster version was raised; this peer now uses the current disk formats and cannot be rolled back to the first release")
	}
	<-ctx.Done()
	return nil
}

package diskformat

import (
	"context"
	"log/slog"
)

// FirstClusterVersion is the only cluster version that the first release supports.
const FirstClusterVersion = 1

// Pinset reports the highest command version that the cluster has enabled, and signals changes.
type Pinset interface {
	Version() uint32
	Changed() <-chan struct{}
}

// Tracker is the pin tracker, whose status store may still be in the first release's format.
type Tracker interface {
	OldLayout() bool
	UpgradeLayout() error
}

// Upgrader switches a data directory to the current formats.
type Upgrader struct {
	Pinset     Pinset
	Tracker    Tracker
	AllowPacks func(allow bool) error // enables or disables pack files in the IPFS repository
	Logger     *slog.Logger
}

// Run upgrades the disk formats once the cluster version is raised. It returns when ctx is done or
// the upgrade fails.
func (u Upgrader) Run(ctx context.Context) error {
	if u.Tracker.OldLayout() {
		u.Logger.Info("keeping the disk formats of the first release until the cluster version is raised, so that this peer can be rolled back")
	}
	for u.Tracker.OldLayout() {
		changed := u.Pinset.Changed()
		if u.Pinset.Version() == FirstClusterVersion {
			select {
			case <-changed:
				continue
			case <-ctx.Done():
				return nil
			}
		}
		if err := u.Tracker.UpgradeLayout(); err != nil {
			return err
		}
		if err := u.AllowPacks(!u.Tracker.OldLayout()); err != nil {
			return err
		}
		u.Logger.Info("the cluster version was raised; this peer now uses the current disk formats " +
			"and cannot be rolled back to the first release")
	}
	<-ctx.Done()
	return nil
}

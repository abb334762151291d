package agreement

import (
	"context"
	"log/slog"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

// versioned is a command that older releases may not know. All releases know unversioned commands.
type versioned interface{ Version() uint32 }

// Allowed rejects a command that is newer than the cluster's command version. A peer that cannot
// decode a committed command would have to stop.
func (c *Agreement) Allowed(cmd Command) error {
	if v, ok := cmd.(versioned); ok {
		return c.allows(v.Version())
	}
	return nil
}

func (c *Agreement) allows(version uint32) error {
	if version <= c.deps.State.Version() {
		return nil
	}
	return api.Errorf(api.CodeUnsupported, "this feature needs command version %d, but the cluster uses version %d; "+
		"upgrade all peers and turn off cluster.hold_version on all of them", version, c.deps.State.Version())
}

// AllowsOptions rejects pin options that are newer than the cluster's command version. The
// receiving peer must check this, because an older leader would silently drop them.
func (c *Agreement) AllowsOptions(ctx context.Context, options api.PinOptions) error {
	return c.AllowsVersion(ctx, options.Since())
}

// AllowsVersion returns an unsupported error if the cluster's log commands are older than version.
// It first catches up with the leader, in case the version has just been raised.
func (c *Agreement) AllowsVersion(ctx context.Context, version uint32) error {
	if c.allows(version) == nil {
		return nil
	}
	if _, err := c.ReadAt(ctx, api.ReadPoint{Consistent: true}); err != nil { // the version may just have been raised
		return err
	}
	// The first leader of a cluster raises the version just after it starts to serve requests.
	for start := time.Now(); version >= api.NamespacesSince && c.allows(version) != nil && time.Since(start) < raiseWait; {
		if offered, err := c.MinVersion(); err != nil || offered < version && c.deps.State.ClusterID() != "" ||
			!backoff.Sleep(ctx, raiseWait/100) {
			break
		}
	}
	return c.allows(version)
}

// raiseWait is how long a request waits for the leader to enable a version that all members support.
const raiseWait = 3 * time.Second

// Offered returns the highest version of the log commands that this peer allows. With HoldVersion
// it is the cluster's current version, so that no leader of any release raises it.
func (c *Agreement) Offered() uint32 {
	if c.deps.HoldVersion {
		return c.deps.State.Version()
	}
	return c.deps.State.Known()
}

// MinVersion returns the highest command version that all members offer.
func (c *Agreement) MinVersion() (uint32, error) {
	members, err := c.deps.State.Members()
	if err != nil || len(members) == 0 {
		return 1, err
	}
	lowest := c.Offered()
	for _, m := range members {
		lowest = min(lowest, max(1, m.CommandVersion))
	}
	return lowest, nil
}

// RaiseVersion raises the cluster's version of the log commands to the highest that all members allow.
func (c *Agreement) RaiseVersion(ctx context.Context) {
	version, err := c.MinVersion()
	if err != nil {
		worker.Report(ctx, err)
		c.deps.Logger.Error("cannot read the member list", "err", err)
		return
	}
	if version <= c.deps.State.Version() {
		return
	}
	if _, err := c.Propose(ctx, state.RaiseVersionCommand{Version: version}); err != nil {
		worker.Report(ctx, err)
		c.deps.Logger.Log(ctx, FailureLevel(ctx, err, slog.LevelWarn), "cannot raise the command version", "version", version, "err", err)
		return
	}
	c.deps.Logger.Info("raised the command version: all peers support it", "version", version)
}

package agreement

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// versioned is a command that not every version of the program knows. Those
// without a version are known to all.
type versioned interface{ Version() uint32 }

// Allowed refuses a command that the cluster has not agreed on yet: a peer that
// does not know it would have to stop.
func (c *Agreement) Allowed(cmd Command) error {
	if v, ok := cmd.(versioned); ok {
		return c.allows(v.Version())
	}
	return nil
}

func (c *Agreement) allows(version uint32) error {
	if version <= c.state.Version() {
		return nil
	}
	return api.Errorf(api.CodeUnsupported, "this needs commands of version %d, and the cluster uses version %d until every peer runs a program that knows the newer; upgrade all peers, and turn cluster.hold_version off on all of them", version, c.state.Version())
}

// AllowsOptions refuses options that the cluster has not agreed on yet. The peer
// that is asked has to see to it: the leader may be of a version that does not
// know them, and would store the pin without.
func (c *Agreement) AllowsOptions(ctx context.Context, options api.PinOptions) error {
	version := options.Since()
	if c.allows(version) == nil {
		return nil
	}
	if _, err := c.ReadAt(ctx, api.ReadPoint{Consistent: true}); err != nil { // it may have been agreed on meanwhile
		return err
	}
	return c.allows(version)
}

// Offered is the highest version of commands that this peer lets the cluster use. A peer that holds
// the version announces the current one, so that a leader of any release does not raise it.
func (c *Agreement) Offered() uint32 {
	if c.holdVersion {
		return c.state.Version()
	}
	return c.state.Known()
}

// MinVersion is the highest version of commands that all members offer.
func (c *Agreement) MinVersion() (uint32, error) {
	members, err := c.state.Members()
	if err != nil || len(members) == 0 {
		return 1, err
	}
	lowest := c.Offered()
	for _, m := range members {
		lowest = min(lowest, max(1, m.CommandVersion))
	}
	return lowest, nil
}

// RaiseVersion lets the cluster use newer commands once all members know them.
func (c *Agreement) RaiseVersion(ctx context.Context) {
	version, err := c.MinVersion()
	if err != nil {
		c.logger.Error("members not read", "err", err)
		return
	}
	if version <= c.state.Version() {
		return
	}
	if _, err := c.Propose(ctx, state.RaiseVersionCommand{Version: version}); err != nil {
		c.logger.Warn("newer commands not allowed yet", "version", version, "err", err)
		return
	}
	c.logger.Info("all peers know newer commands, which are used from now on", "version", version)
}

package deciding

import (
	"fmt"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/sharding"
)

// withSpreadWarning adds to a warning that the stripes of a pin do not survive the loss of a failure domain, if so.
func (c *Decider) withSpreadWarning(warning string, pin api.Pin) string {
	return strings.TrimSpace(warning + " " + sharding.SpreadWarning(c.deps.State, c, c.cfg.SpreadBy, pin))
}

// withHoldersWarning adds to a warning that the leader will replace a holder that the request chose, if so.
func (c *Decider) withHoldersWarning(warning string, chosen []peer.ID, pin api.Pin) string {
	if len(chosen) < 2 || len(pin.SpreadBy) > 0 || len(pin.Allocations) > pin.ReplicationFactorMax {
		return warning
	}
	seen := c.cachedSnapshot()
	if seen == nil {
		seen = c.takeSnapshot()
	}
	pin.SpreadBy = c.cfg.SpreadBy
	better, _ := seen.peers.Place(c.requestFor(pin)) // nothing moves if it fails
	if !slices.ContainsFunc(better.Misplaced, func(id peer.ID) bool { return slices.Contains(chosen, id) }) {
		return warning
	}
	return fmt.Sprintf("%s The holders of %s share a failure domain, so a copy will move to another. The option require keeps a pin in one.", warning, pin.Cid)
}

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

// takePreferred returns the peers that a request names or prefers as holders, and leaves in options what is stored.
func (c *Decider) takePreferred(req *api.PinRequest, options *api.PinOptions) (prefer []peer.ID, err error) {
	if req.Revision == 0 { // otherwise it repeats the stored names
		prefer, err = slices.Concat(req.Options.UserAllocations, options.Prefer), c.checkHolders(options, req.Options.UserAllocations)
	}
	c.dropUnstored(options)
	return prefer, err
}

// dropUnstored removes the peers from options that the pinset does not store.
func (c *Decider) dropUnstored(options *api.PinOptions) {
	options.Prefer, options.UserAllocations = nil, appendMissing(nil, options.UserAllocations)
	if c.deps.State.Version() < api.NamedHoldersSince {
		options.UserAllocations = nil
	}
}

// withHoldersWarning adds to a warning that the leader will replace a holder that the request named, as it does
// while the cluster's version stores no names.
func (c *Decider) withHoldersWarning(warning string, chosen []peer.ID, pin api.Pin) string {
	if len(chosen) < 2 || len(pin.UserAllocations)+len(pin.SpreadBy) > 0 || len(pin.Allocations) > pin.ReplicationFactorMax {
		return warning
	}
	pin.SpreadBy = c.cfg.SpreadBy
	better, _ := c.recentPeers().Place(c.requestFor(pin)) // nothing moves if it fails
	if !slices.ContainsFunc(better.Misplaced, func(id peer.ID) bool { return slices.Contains(chosen, id) }) {
		return warning
	}
	return fmt.Sprintf("%s The holders of %s share a failure domain, so a copy will move to another. "+
		"Named holders stay only from cluster version %d; finish the upgrade, and name them again.", warning, pin.Cid, api.NamedHoldersSince)
}

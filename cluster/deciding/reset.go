package deciding

import (
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/reduction"
	"github.com/holdfast-ipfs/holdfast/state"
)

// resetWarning names the options of the caller's pin in set that cmd changes although req does not set them.
func resetWarning(req *api.PinRequest, set *claims.Set, cmd *state.ClaimCommand) string {
	if set.Pin.Revision == 0 || req.Revision != 0 || req.Claim != "" {
		return ""
	}
	next := cmd.Put[len(cmd.Put)-1]
	old, exists := set.Find(next.Namespace, "")
	before, after, asked := old.Options, next.Options, withCodedFactors(req.Options)
	if !exists { // the namespace sees the merged options of its other claims
		others := slices.DeleteFunc(slices.Clone(set.Of(next.Namespace)), func(other api.Claim) bool { return other.ID.IsName() })
		if len(others) == 0 || req.Keep { // supersededWarning covers an add
			return ""
		}
		before, old.Inherited = api.MergeClaims(others)
		after, _ = api.MergeClaims(append(others, next))
	}
	// Nobody chose the cluster's defaults, and an erasure code sets its own factors.
	if old.Inherited.Replication && !reduction.FewerCopies(&after, &before) || next.Form.Code() != "" {
		before.ReplicationFactorMin, before.ReplicationFactorMax = 0, 0
	}
	if old.Inherited.Require {
		before.Require = nil
	}
	if old.Inherited.Avoid {
		before.Avoid = nil
	}
	return reduction.ResetWarning(req.Cid, asked, before, after)
}

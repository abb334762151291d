package tenantfault

import (
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// Pinset reads the claims (pin requests) of all namespaces.
type Pinset interface {
	HasClaims() bool
	ClaimsOn(cid.Cid) ([]api.Claim, error)
}

// Pin reports whether a pin lacks, on all its holders, only content that tenants have requested and the
// cluster never had. If the claims cannot be read, the failure is the cluster's.
func Pin(pinset Pinset, info api.GlobalPinInfo) bool {
	claims, err := pinset.ClaimsOn(info.Cid.Cid)
	return err == nil && neverComplete(claims) &&
		!copies.In(info).Any(func(h copies.Holder) bool { return !replica(claims, h.PinInfoShort) })
}

// replica is Pin for one holder.
func replica(claims []api.Claim, status api.PinInfoShort) bool {
	switch status.Reason {
	case "", api.ReasonTooLarge, api.ReasonUndecodable, api.ReasonNoProviders, api.ReasonNoProgress, api.ReasonIncomplete,
		api.ReasonUnanswered, api.ReasonNodeDown: // these two outlast a restart, and an absent peer or node has its own alert
		// A shallower claim that was complete must still have its copy.
		return neverComplete(claims) && !slices.ContainsFunc(claims, func(c api.Claim) bool {
			_, kept := status.ShallowCopyOf(c.Options.Mode)
			return !c.Pending && !kept
		})
	}
	return false // the peer's disk or node
}

// neverComplete reports whether the deepest claims are all pending, and none is of the default namespace.
func neverComplete(claims []api.Claim) bool {
	deepest := api.ModeDirect
	for _, claim := range claims {
		if claim.Options.Mode.Covers(deepest) {
			deepest = claim.Options.Mode
		}
	}
	return len(claims) > 0 && !slices.ContainsFunc(claims, func(c api.Claim) bool {
		return (!c.Pending || c.Namespace == api.DefaultNamespace) && c.Options.Mode.Covers(deepest)
	})
}

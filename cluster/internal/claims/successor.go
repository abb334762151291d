package claims

import (
	"maps"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// ActionReplaced is the audit action, and the reason in the event, with which the leader removes a replaced claim.
const ActionReplaced = "replaced"

// WithSuccessor returns claim as replaced by next, or as not replaced if next is undefined.
func WithSuccessor(claim api.Claim, next api.ClaimID) api.Claim {
	claim.ReplacedBy, claim.Fallback = next, claim.Fallback && next.Defined()
	if claim.Options.Metadata[api.MetaReplacedBy] == "" {
		return claim
	}
	// The metadata of an updated plain pin names the successor too.
	claim.Options.Metadata = maps.Clone(claim.Options.Metadata)
	if delete(claim.Options.Metadata, api.MetaReplacedBy); next.Defined() {
		claim.Options.Metadata[api.MetaReplacedBy] = next.Cid.String()
	}
	return claim
}

// Redirect returns the command that makes a replaced claim wait for next instead, or stay if next is undefined or
// the claim itself. needed is false if the claim is gone or has another successor by now.
func Redirect(pinset *state.Pinset, claim api.Claim, next api.ClaimID, members func() []peer.ID,
	now time.Time) (_ state.ClaimCommand, needed bool, _ error) {
	set, err := Read(pinset, claim.ID.Cid)
	current, exists := set.Find(claim.Namespace, claim.ID.Key)
	if err != nil || !exists || current.ReplacedBy != claim.ReplacedBy {
		return state.ClaimCommand{}, false, err
	}
	if next == claim.ID {
		next = api.ClaimID{}
	}
	cmd := set.Change([]api.Claim{WithSuccessor(current, next)}, nil, members, now)
	cmd.NoQuota = current.Exempt > 0 // a version that stays is charged again, even without room
	return cmd, true, nil
}

// Successor is the claim that replaces another, with the revision of its pin.
type Successor struct {
	api.Claim
	Revision uint64
}

// SuccessorOf returns the claim that replaces claim, and whether it exists. For a fallback, one that has been
// reduced to a lower depth counts as removed: a failed pin update restores a direct pin in that way.
func SuccessorOf(pinset *state.Pinset, claim api.Claim) (_ Successor, exists bool, _ error) {
	pin, _, err := pinset.Get(claim.ReplacedBy.Cid.Cid) // first, so that the revision is not newer than the claim
	if err != nil {
		return Successor{}, false, err
	}
	own, err := pinset.ClaimsOf(claim.Namespace, claim.ReplacedBy.Cid.Cid)
	next, exists := Set{Claims: own}.Find(claim.Namespace, claim.ReplacedBy.Key)
	return Successor{next, pin.Revision}, exists && (!claim.Fallback || next.Options.Mode.Covers(claim.Options.Mode)), err
}

package pinsvc

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Replacements removes pins once the pins that replace them are safely stored.
type Replacements interface {
	// Begin marks old as replaced by next and returns the updated pin.
	Begin(ctx context.Context, old api.Pin, next api.Cid) api.Pin
	// Finish unpins old, as returned by Begin, once next is equally well replicated. After timeout it
	// returns and continues in the background, also across restarts. The result says why old is still
	// pinned, or is empty if it is not.
	Finish(ctx context.Context, old api.Pin, next api.Cid, timeout time.Duration) string
}

// Service is the cluster as the API uses it.
type Service interface {
	// ReadAt waits until local reads have the requested consistency.
	ReadAt(context.Context, api.ReadPoint) (uint64, error)
	Pin(context.Context, api.PinRequest) (api.PinResult, error)
	Unpin(context.Context, api.UnpinRequest) (api.PinResult, error)
	Allocation(context.Context, api.Cid) (api.Pin, error)
	Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
	// Search returns the most recent pins that meet the conditions.
	Search(context.Context, api.PinSearch) (api.FoundPins, error)
}

// Claims reads the claims (stored pin requests) of the caller's namespace; see api.CallerOf. With
// it, Service must honour the Claim and After fields of its requests, and Search must return one
// result per claim.
type Claims interface {
	// ClaimsEnabled reports whether the cluster has been upgraded to a version that stores claims.
	ClaimsEnabled() bool
	// ClaimsOn returns the claims on a CID, oldest first. A plain pin appears as a claim without a key.
	ClaimsOn(context.Context, api.Cid) ([]api.Claim, error)
	// ClaimStatus returns a claim in the form of a pin, with its status.
	ClaimStatus(context.Context, api.Claim) (api.FoundPin, error)
}

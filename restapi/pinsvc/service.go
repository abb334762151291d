package pinsvc

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Replacements let go of pins that others replace.
type Replacements interface {
	// Begin marks old as what next replaces, and returns it so.
	Begin(ctx context.Context, old api.Pin, next api.Cid) api.Pin
	// Finish lets go of old, as Begin returned it, once next is as safe. What takes
	// longer than patience is done later, over restarts, too. It returns why old is
	// pinned still; "": it is not.
	Finish(ctx context.Context, old api.Pin, next api.Cid, patience time.Duration) string
}

// discarder is implemented by Replacements that can finish a replacement early.
type discarder interface {
	// Discard unpins the pins that next replaces.
	Discard(ctx context.Context, next api.Cid) error
}

// Service is what the API asks of the cluster.
type Service interface {
	// ReadAt returns once reads of this peer show what is asked for.
	ReadAt(context.Context, api.ReadPoint) (uint64, error)
	Pin(context.Context, api.PinRequest) (api.PinResult, error)
	Unpin(context.Context, api.UnpinRequest) (api.PinResult, error)
	Allocation(context.Context, api.Cid) (api.Pin, error)
	Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
	// Search finds the latest pins that meet conditions.
	Search(context.Context, api.PinSearch) (api.FoundPins, error)
}

package follow

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
)

// PinsetHandler pins the entries of a published pinset, for follows that have Pinset set. The follow
// only resolves the name and pins no versions. The leader calls the handler, never twice at once for
// one follow. The caller in ctx is an administrator in the follow's namespace. ctx is cancelled when the
// follow is changed or removed, and when the leadership ends.
type PinsetHandler interface {
	// Sync makes the namespace's pins match f.Target. It is called after every check, even if that failed or
	// the target is the same, and every few seconds until the result is Complete. saved is the State that it
	// last returned. The result is stored, if it has changed, even if there is an error.
	Sync(ctx context.Context, f api.Follow, saved string) (Synced, error)
	// Remove unpins all that Sync has pinned. It is repeated until it succeeds.
	Remove(ctx context.Context, f api.Follow, saved string) error
	// IsPinset reports whether root is a published pinset. It is called for the targets of other follows.
	IsPinset(ctx context.Context, root api.Cid) bool
}

// Synced is the result of PinsetHandler.Sync. Each change to it is a write to the log.
type Synced struct {
	Complete bool              `json:"complete,omitempty"` // the target has been applied
	State    string            `json:"state,omitempty"`    // at most 1 KiB of text
	Entries  api.FollowEntries `json:"entries"`
}

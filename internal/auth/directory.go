package auth

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Directory is this peer's replica of the API tokens and namespaces.
type Directory interface {
	APIToken(id string) (api.StoredToken, bool, error)
	Namespace(name string) (api.Namespace, bool)
	// CatchUp returns when the replica includes every write that was acknowledged before the call.
	CatchUp(ctx context.Context) error
	// Staleness returns for how long the replica may have missed writes: the time since this peer last
	// heard from a leader, or 0 on a leader. It is called for every request with a token.
	Staleness() time.Duration
}

// SetDirectory enables API tokens. Until it is called, they are refused as unavailable.
func (a *Authenticator) SetDirectory(Directory) {}

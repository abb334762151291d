package leading

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// plainPins lets pins without claim records expire in programs that leave Deps.Claims nil. The daemon does not use it.
type plainPins struct{ deps *Deps }

func (plainPins) Restoring() bool { return false }

func (p plainPins) RemoveClaim(ctx context.Context, claim api.Claim, action string) (removed bool, _ error) {
	pin, exists, err := p.deps.State.Get(claim.ID.Cid.Cid)
	if err != nil || !exists || pin.Claimed || !pin.ExpireAt.Equal(claim.Options.ExpireAt) {
		return false, err
	}
	cmd := state.UnpinCommand{Cid: pin.Cid.Cid, Expect: pin.Revision}
	cmd.At, _ = p.deps.Clock.TimeToExpire()
	if p.deps.State.Version() >= api.NamespacesSince {
		cmd.Action = action
	}
	_, err = p.deps.Agreement.Propose(ctx, cmd)
	return err == nil, err
}

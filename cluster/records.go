package cluster

import (
	"context"
	"errors"
	"math"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// recordRequest carries the arguments of ChangeRecord to the leader.
type recordRequest struct {
	Change      state.RecordChange
	Claim       *api.ClaimID `codec:",omitempty"`
	PinRevision uint64
}

// ChangeRecord commits a compare-and-swap of a record for the caller in ctx, which must have one. If claim is
// defined, the same command deletes that claim of the record's namespace, whose pin must have pinRevision.
// It checks the caller's namespace; the scope that a kind needs is up to its feature. Errors: forbidden,
// unsupported, and those of state.RecordCommand.
func (c *Cluster) ChangeRecord(ctx context.Context, change state.RecordChange, claim api.ClaimID, pinRevision uint64) error {
	req := recordRequest{Change: change, PinRevision: pinRevision}
	if claim.Defined() {
		req.Claim = &claim
	}
	return c.leader.changeRecord(ctx, req)
}

// changeRecord proposes even a change that is out of date, because it may be the retry of one that succeeded.
func (l Leader) changeRecord(ctx context.Context, req recordRequest) (err error) {
	cmd := state.RecordCommand{RecordChange: req.Change, By: caller.Of(ctx), At: l.deps.Wall()}
	switch {
	case cmd.Key.Namespace != cmd.By.In() && !cmd.By.May(api.ScopeAdmin):
		err = api.Errorf(api.CodeForbidden, "only administrators can change %s", cmd.Key)
	case req.Claim != nil:
		cmd.Unclaim, err = l.unclaim(req)
	}
	if err == nil {
		_, err = l.agreement.ProposeHere(ctx, cmd)
	}
	return err
}

// unclaim returns the command that deletes the claim of a record. Other claims on its CID stay.
func (l Leader) unclaim(req recordRequest) (*state.ClaimCommand, error) {
	if req.Claim.Key != req.Change.Key.Kind {
		return nil, api.Errorf(api.CodeInvalid, "pin request %s does not hold %s", req.Claim, req.Change.Key)
	}
	set, err := claims.Read(l.deps.State, req.Claim.Cid)
	if err != nil {
		return nil, err
	}
	members, err := l.deps.State.Members()
	memberIDs := func() (ids []peer.ID) {
		for _, member := range members {
			ids = append(ids, member.ID)
		}
		return ids
	}
	cmd := set.Change(nil, []api.Claim{{Namespace: req.Change.Key.Namespace, ID: *req.Claim}}, memberIDs, l.deps.Wall())
	if cmd.Action = "migrate"; cmd.Expect != req.PinRevision {
		cmd.Expect = math.MaxUint64 // no pin has it
	}
	return &cmd, err
}

// CheckPlacement returns the error that the caller in ctx would get for the replication and placement of a new
// pin. It fails with no_leader unless this peer leads.
func (c *Cluster) CheckPlacement(ctx context.Context, options api.PinOptions) error {
	return c.leader.CheckPlacement(ctx, caller.Of(ctx), options)
}

// removeRecords removes the records of a namespace that is being emptied, so that its follows stop pinning. It
// skips those that change meanwhile.
func (c *Cluster) removeRecords(ctx context.Context, namespace string) error {
	var changes []state.RecordChange
	for record, err := range c.deps.State.Records("", namespace) {
		if err != nil {
			return err
		}
		changes = append(changes, state.RecordChange{Key: record.RecordKey, Expect: record.Revision, Remove: true, Action: record.Kind + "_remove"})
	}
	for _, change := range changes {
		if err := c.ChangeRecord(caller.OrSelf(ctx), change, api.ClaimID{}, 0); err != nil && !errors.Is(err, api.ErrConflict) {
			return err
		}
	}
	return nil
}

package cluster

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	kinds "github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// ChangeRecord commits a compare-and-swap of a record for the caller in ctx, which must have one. If claim is
// defined, the same command deletes that claim of the record's namespace, whose pin must have pinRevision.
// It checks the caller's namespace; the scope that a kind needs is up to its feature. Errors: forbidden,
// unsupported, and those of state.RecordCommand.
func (c *Cluster) ChangeRecord(ctx context.Context, change state.RecordChange, claim api.ClaimID, pinRevision uint64) error {
	req := ops.RecordRequest{Kind: change.Key.Kind, Namespace: change.Key.Namespace, Name: change.Key.Name, Expect: change.Expect,
		Remove: change.Remove, Value: change.Value, Secret: change.Secret, Limit: change.Limit, Action: change.Action, PinRevision: pinRevision}
	if claim.Defined() {
		req.Claim = &claim
	}
	_, err := ops.ChangeRecord.Call(ctx, c.operations, req)
	return err
}

// changeRecord proposes even a change that is out of date, because it may be the retry of one that succeeded.
func (l Leader) changeRecord(ctx context.Context, req ops.RecordRequest) (err error) {
	cmd := state.RecordCommand{By: caller.Of(ctx), At: l.deps.Wall(), RequestID: operation.RequestID(ctx), RecordChange: state.RecordChange{
		Key: state.RecordKey{Kind: req.Kind, Namespace: req.Namespace, Name: req.Name}, Expect: req.Expect,
		Remove: req.Remove, Value: req.Value, Secret: req.Secret, Limit: req.Limit, Action: req.Action}}
	switch {
	case cmd.Key.Namespace != cmd.By.In() && !cmd.By.May(api.ScopeAdmin):
		err = api.Errorf(api.CodeForbidden, "only administrators can change %s", cmd.Key)
	case req.Claim != nil:
		cmd.Unclaim, err = l.unclaim(req)
	}
	if err == nil {
		_, err = l.agreement.Propose(ctx, cmd)
	}
	return err
}

// unclaim returns the command that deletes the claim of a record. Other claims on its CID stay.
func (l Leader) unclaim(req ops.RecordRequest) (*state.ClaimCommand, error) {
	if req.Claim.Key != req.Kind {
		return nil, api.Errorf(api.CodeInvalid, "pin request %s does not hold a %s", req.Claim, req.Kind)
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
	cmd := set.Change(nil, []api.Claim{{Namespace: req.Namespace, ID: *req.Claim}}, memberIDs, l.deps.Wall())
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
		if slices.Contains(kinds.AttachedKinds(c.deps.State.Version()), record.Kind) {
			continue // it is removed with the namespace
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

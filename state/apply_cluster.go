package state

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

func (t *tx) initCluster(op *statepb.InitClusterOp) (Result, error) {
	member, err := layout.MemberFromProto(op.Member)
	if err != nil {
		return invalidMember(err), nil
	}
	if t.cluster != "" {
		return reject(api.CodeConflict, "the cluster is already initialized with ID %s", t.cluster), nil
	}
	if len(op.ClusterId) == 0 {
		return reject(api.CodeInvalid, "the cluster ID is empty"), nil
	}
	t.cluster = string(op.ClusterId)
	if err := t.batch.Set(layout.KeyCluster, op.ClusterId, nil); err != nil {
		return Result{}, err
	}
	return Result{}, t.members.write(member, op.Member)
}

func (t *tx) join(op *statepb.JoinOp) (Result, error) {
	hash, err := tokenHash(op.Hash)
	if err != nil {
		return Result{}, err
	}
	member, err := layout.MemberFromProto(op.Member)
	if err != nil {
		return invalidMember(err), nil
	}
	tok, known := t.tokens.all[hash]
	if err := t.tokens.dropExpired(op.At); err != nil {
		return Result{}, err
	}
	if err := t.members.checkVersion(member); err != nil {
		return Result{Err: err}, nil
	}
	_, repeat := t.members.all[member.ID]
	if err := checkToken(tok, known, repeat, member.ID, op.At); err != nil {
		return Result{Err: err}, nil
	}
	if tok.reusable || tok.usedBy != "" {
		return Result{Repeat: repeat}, t.members.write(member, op.Member)
	}
	if err := t.tokens.write(hash, token{expiresAt: tok.expiresAt, usedBy: member.ID}); err != nil {
		return Result{}, err
	}
	return Result{}, t.members.write(member, op.Member)
}

func (t *tx) raiseVersion(op *statepb.RaiseVersionOp) (Result, error) {
	if oldest := t.members.commonVersion(); oldest < op.Version {
		return reject(api.CodeConflict, "cannot enable command version %d: a member only supports versions up to %d; "+
			"upgrade all peers", op.Version, oldest), nil
	}
	if op.Version > t.maxVersion {
		// This happens only if this peer's member record claims a version that this binary does not
		// support, as after a downgrade.
		return Result{}, api.Errorf(api.CodeInvalid, "the cluster now uses command version %d, but this release only supports "+
			"versions up to %d; upgrade this peer", op.Version, t.maxVersion)
	}
	recorded, before := t.recordsEvents(), t.version()
	t.meta.CommandVersion = max(t.meta.CommandVersion, op.Version)
	passes := func(version uint32) bool { return before < version && version <= t.version() }
	if passes(layout.NameChargeSince) || passes(layout.TrashPaysSince) || passes(layout.FollowChargeSince) {
		if err := t.discountNames(before); err != nil {
			return Result{}, err
		}
	}
	if !recorded && t.recordsEvents() {
		return Result{}, t.recordExistingMembers()
	}
	return Result{}, nil
}

// clusterOps holds the latest maintenance period, rebalance and policy that operators requested.
type clusterOps struct {
	maintenance api.Span // period in which no pins are moved off any member
	rebalance   api.RebalanceOrder
	policy      api.PolicyOrder
}

func (t *tx) setMaintenance(op *statepb.SetMaintenanceOp) (Result, error) {
	if len(op.Id) > 0 {
		return t.members.update(op.Id, func(member *api.Member, stored *statepb.Member) {
			member.Maintenance, stored.Maintenance = layout.SpanFromProto(op.Span), op.Span
		})
	}
	t.ops.maintenance = layout.SpanFromProto(op.Span)
	return Result{}, t.writeClusterOps()
}

func (t *tx) setRebalance(op *statepb.SetRebalanceOp) (Result, error) {
	if op.Expect != layout.UnixOrZero(t.ops.rebalance.Since) {
		return reject(api.CodeConflict, "another request started or stopped the rebalance at the same time"), nil
	}
	t.ops.rebalance = layout.RebalanceFromProto(op.Rebalance)
	return Result{}, t.writeClusterOps()
}

func (t *tx) setPolicy(op *statepb.SetPolicyOp) (Result, error) {
	if op.Expect != layout.UnixOrZero(t.ops.policy.Since) {
		return reject(api.CodeConflict, "another request applied or cancelled the policy at the same time"), nil
	}
	t.ops.policy = layout.PolicyFromProto(op.Policy)
	return Result{}, t.writeClusterOps()
}

func (t *tx) writeClusterOps() error {
	return t.batch.Set(layout.KeyOrders, marshal(&statepb.Orders{Maintenance: layout.SpanToProto(t.ops.maintenance),
		Rebalance: layout.RebalanceToProto(t.ops.rebalance), Policy: layout.PolicyToProto(t.ops.policy)}), nil)
}

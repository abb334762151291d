package cluster

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Operations returns the registry of leader operations. It is for the packages of this module.
func (c *Cluster) Operations() *operation.Registry { return c.operations }

// registerOperations binds the cluster's own leader operations. Their routes reach them through the
// interfaces of restapi.
func (c *Cluster) registerOperations() {
	l, remote := c.leader, c.deps.Remote
	c.operations.Register(
		ops.Drain.Bind(c.duties.Drain).WithFallback(byMethod(remote, Remote.Drain)),
		ops.Repair.Bind(operation.NoRequest(l.Repair)).WithFallback(byMethod(remote, remoteRepair)),
		ops.Maintain.Bind(c.duties.Maintain).WithFallback(byMethod(remote, Remote.Maintain)),
		ops.Rebalance.Bind(c.duties.Rebalance).WithFallback(byMethod(remote, Remote.Rebalance)),
		ops.Policy.Bind(c.duties.Policy).WithFallback(byMethod(remote, Remote.Policy)),
		ops.ChangeRecord.Bind(operation.NoResponse(l.changeRecord)),

		ops.CreateNamespace.Bind(l.putNamespace(state.PutCreate)).WithFallback(manageCreateNamespace.via(remote)),
		ops.UpdateNamespace.Bind(l.putNamespace(state.PutUpdate)).WithFallback(manageUpdateNamespace.via(remote)),
		ops.ImportNamespace.Bind(l.putNamespace(state.PutImport)).WithFallback(manageImportNamespace.via(remote)),
		ops.RemoveNamespace.Bind(operation.NoResponse(l.removeNamespace)).WithFallback(manageRemoveNamespace.via(remote)),
		ops.PutToken.Bind(operation.NoResponse(l.putToken)).WithFallback(managePutToken.via(remote)),
		ops.RemoveToken.Bind(operation.NoResponse(l.removeToken)).WithFallback(manageRemoveToken.via(remote)),
		ops.PutDownloadLink.Bind(operation.NoResponse(l.putLink)),
		ops.RemoveDownloadLink.Bind(operation.NoResponse(l.removeLink)),
		ops.RecordAudit.Bind(operation.NoResponse(l.recordAudit)).WithFallback(manageAudit.via(remote)),
		ops.PutWebhook.Bind(operation.NoResponse(l.putWebhook)).WithFallback(managePutWebhook.via(remote)),
		ops.RetryWebhook.Bind(l.retryWebhook).WithFallback(manageRetryWebhook.via(remote)),
		ops.RemoveWebhook.Bind(operation.NoResponse(l.removeWebhook)).WithFallback(manageRemoveWebhook.via(remote)),
	)
}

// ask runs an operation for an exported method, where a context without a caller means the peer itself.
func ask[In, Out any](ctx context.Context, c *Cluster, op operation.Op[In, Out], in In) (Out, error) {
	return op.Call(caller.OrSelf(ctx), c.operations, in)
}

// tell is ask without the response.
func tell[In, Out any](ctx context.Context, c *Cluster, op operation.Op[In, Out], in In) error {
	_, err := ask(ctx, c, op, in)
	return err
}

// askUnchecked is ask for the exported methods that leave it to their callers to check scopes. The overview,
// for one, reads the repair status for a token that has only the scope metrics.
func askUnchecked[In, Out any](ctx context.Context, c *Cluster, op operation.Op[In, Out], in In) (Out, error) {
	if !api.CallerOf(ctx).May(op.Scope) {
		ctx = caller.Self(ctx)
	}
	return ask(ctx, c, op, in)
}

// leaderAccess implements operation.Consensus.
type leaderAccess struct {
	*agreement.Agreement
	pinset *state.Pinset
}

func (a leaderAccess) Applied() uint64 { return a.pinset.Applied() }

func (a leaderAccess) Ask(ctx context.Context, here func(context.Context) error, there func(context.Context, peer.ID) error, certain ...api.Code) error {
	type none = operation.None
	_, err := agreement.Ask(ctx, a.Agreement, none{},
		func(ctx context.Context, _ none) (none, error) { return none{}, here(ctx) },
		func(ctx context.Context, leader peer.ID, _ none) (none, error) { return none{}, there(ctx, leader) }, certain...)
	return err
}

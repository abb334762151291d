package cluster

import (
	"cmp"
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

func (c *Cluster) registerCustomerOperations() {
	l := c.leader
	c.endpoints = new(c.operations.Register(append(slices.Concat(c.trashOperations(), c.shards.Bindings()),
		ops.SuspendNamespace.Bind(l.suspendNamespace),
		ops.ResumeNamespace.Bind(l.resumeNamespace),
		ops.DelegateToken.Bind(operation.NoResponse((&delegation{leader: l}).put)),
		ops.UseTokens.Bind(operation.NoResponse(l.useTokens)),
	)...))
}

// Endpoints returns the REST routes of the cluster's operations that the interfaces of restapi lack. It is for
// the packages of this module.
func (c *Cluster) Endpoints() []operation.Endpoint { return *c.endpoints }

func (l Leader) suspendNamespace(ctx context.Context, req ops.SuspendRequest) (api.Namespace, error) {
	if req.Since.IsZero() {
		req.Since = l.deps.Wall()
	}
	return l.setSuspension(ctx, req.Name, api.Suspension{Since: req.Since, Reason: req.Reason})
}

func (l Leader) resumeNamespace(ctx context.Context, name string) (api.Namespace, error) {
	return l.setSuspension(ctx, name, api.Suspension{})
}

func (l Leader) setSuspension(ctx context.Context, name string, suspension api.Suspension) (api.Namespace, error) {
	if name == api.DefaultNamespace {
		return api.Namespace{}, api.Errorf(api.CodeInvalid,
			"the default namespace cannot be suspended, because administrators' tokens belong to it; revoke single tokens instead")
	}
	err := l.commit(ctx, state.SuspendNamespaceCommand{Name: name, Suspension: suspension,
		By: caller.Of(ctx), RequestID: operation.RequestID(ctx), At: l.deps.Wall()})
	if err != nil {
		return api.Namespace{}, err
	}
	namespace, _ := l.deps.State.Namespace(name)
	namespace.Name = cmp.Or(namespace.Name, name) // it may just have been removed
	return namespace, nil
}

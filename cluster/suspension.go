package cluster

import (
	"cmp"
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/denyrules"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

func (c *Cluster) registerCustomerOperations() {
	l := c.leader
	s := suspensions{l, denyrules.NewSites(c.deps.State), records.NewTable(c, c.deps.State)}
	c.endpoints = new(c.operations.Register(append(slices.Concat(c.trashOperations(), c.shards.Bindings()),
		ops.SuspendNamespace.Bind(s.suspend),
		ops.SuspendSites.Bind(s.suspendSites),
		ops.ResumeNamespace.Bind(s.resume),
		ops.DelegateToken.Bind(operation.NoResponse((&delegation{leader: l}).put)),
		ops.UseTokens.Bind(operation.NoResponse(l.useTokens)),
	)...))
}

// Endpoints returns the REST routes of the cluster's operations that the interfaces of restapi lack. It is for
// the packages of this module.
func (c *Cluster) Endpoints() []operation.Endpoint { return *c.endpoints }

// suspensions suspends and resumes namespaces, with or without their sites.
type suspensions struct {
	leader Leader
	sites  denyrules.Sites
	table  records.Table
}

func (s suspensions) suspend(ctx context.Context, req ops.SuspendRequest) (api.Namespace, error) {
	if req.Since.IsZero() { // not an import
		req.Since = s.leader.deps.Wall()
		if err := s.sites.Forget(ctx, s.table, req.Name); err != nil { // the last resumption may have been interrupted
			return api.Namespace{}, err
		}
	}
	namespace, err := s.leader.setSuspension(ctx, req.Name, api.Suspension{Since: req.Since, Reason: req.Reason})
	return s.sites.Describe(namespace), err
}

func (s suspensions) suspendSites(ctx context.Context, req ops.SuspendRequest) (api.Namespace, error) {
	namespace, err := s.suspend(ctx, req)
	if err != nil || !namespace.Suspended() { // a late retry finds it resumed
		return namespace, err
	}
	if err := s.sites.TakeOffline(ctx, s.table, req.Name); err != nil {
		return api.Namespace{}, api.Errorf(api.CodeUnknownOutcome, "namespace %s is suspended, but its sites may still be online; "+
			"repeat the request: %w", req.Name, err)
	}
	return s.sites.Describe(namespace), nil
}

func (s suspensions) resume(ctx context.Context, name string) (api.Namespace, error) {
	namespace, err := s.leader.setSuspension(ctx, name, api.Suspension{})
	if err == nil {
		_ = s.sites.Forget(ctx, s.table, name) // the sites are online either way, and suspend tries again
	}
	return s.sites.Describe(namespace), err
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

package adder

import (
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
)

// baseOf returns the caller's pin that an add names with pin-update, or nil.
func (a *Adder) baseOf(ctx context.Context, params api.AddParams) (*api.Pin, error) {
	reader := a.cluster.pins
	if !params.PinUpdate.Defined() || reader == nil {
		return nil, nil
	}
	// The pin may just have been made through another peer.
	if _, err := reader.ReadAt(ctx, api.ReadPoint{Consistent: true}); err != nil {
		return nil, api.Errorf(api.CodeOf(err), "pin-update: %w", err)
	}
	base, err := reader.AllocationIn(ctx, api.CallerOf(ctx).In(), params.PinUpdate)
	if err != nil {
		return nil, api.Errorf(api.CodeOf(err), "pin-update: %w", err)
	}
	if base.Mode.MaxDepth() >= 0 || params.Mode.MaxDepth() >= 0 {
		return nil, api.Errorf(api.CodeInvalid, "pin-update: both %s and the added content must be pinned recursively; omit pin-update", base.Cid)
	}
	return &base, nil
}

// placementOptions returns the options by which destinations are chosen.
func (s *sink) placementOptions() api.PinOptions {
	asked := s.plan.options()
	if s.base == nil {
		return asked
	}
	options := asked.Updating(s.base.PinOptions)
	if len(asked.UserAllocations) == 0 { // the base may name peers that have left since
		options.UserAllocations, options.Prefer = nil, slices.Concat(options.UserAllocations, options.Prefer)
	}
	options.ExpireAt = asked.ExpireAt // the leader renews the lifetime
	if s.meter != nil {               // it also lowers inherited factors to the quota, where it would refuse requested ones
		namespace, _ := s.adder.deps.Namespace(s.meter.quota.namespace)
		for _, factor := range []*int{&options.ReplicationFactorMin, &options.ReplicationFactorMax} {
			if most := int(namespace.Quota.MaxReplication); most > 0 && (*factor > most || *factor == api.Everywhere) {
				*factor = most
			}
		}
	}
	return options
}

// pinOptions returns the options with which a root is pinned.
func (s *sink) pinOptions(root api.Cid) api.PinOptions {
	options, base := s.plan.options(), s.base
	if base == nil || base.Cid == root {
		options.PinUpdate = api.Cid{}
	}
	// If the root is already pinned, the leader takes an unset expiry for "never".
	if base != nil && options.ExpireAt.IsZero() {
		options.ExpireAt = base.InheritedExpiry(s.plan.wall())
	}
	return options
}

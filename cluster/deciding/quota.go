package deciding

import (
	"cmp"
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/sharding"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/reduction"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// namespaceOf returns the namespace that a caller writes to.
func (c *Decider) namespaceOf(by api.Caller) (api.Namespace, error) {
	if by.In() == api.AllNamespaces {
		return api.Namespace{}, api.Errorf(api.CodeInvalid, "namespace %q can only be read; name one namespace to change", api.AllNamespaces)
	}
	namespace, exists := c.deps.State.Namespace(by.In())
	if !exists {
		return api.Namespace{}, api.Errorf(api.CodeNotFound, "namespace %q does not exist; 'cluster-ctl namespace ls' lists them", by.In())
	}
	return namespace, nil
}

// admitOptions returns the caller's namespace, and rejects the options that it may not use. explicit
// is false if the options were copied from a stored pin, whose replication is capped instead.
func (c *Decider) admitOptions(by api.Caller, options api.PinOptions, explicit bool) (api.Namespace, error) {
	namespace, err := c.namespaceOf(by)
	if err == nil && explicit && !by.May(api.ScopeAdmin) {
		err = sharding.CheckCode(namespace, options.Erasure)
	}
	if err != nil || namespace.Name == api.DefaultNamespace {
		return namespace, err
	}
	if options.Mode.MaxDepth() > 0 {
		return namespace, api.Errorf(api.CodeInvalid, "only the default namespace can pin to a limited depth; use mode recursive or direct")
	}
	if explicit && len(options.UserAllocations)+len(options.Prefer) > 0 && !by.May(api.ScopeAdmin) {
		return namespace, api.Errorf(api.CodeForbidden, "only administrators can choose the holders of a pin; omit user-allocations and prefer")
	}
	for _, factor := range []int{options.ReplicationFactorMin, options.ReplicationFactorMax} {
		if explicit && claims.ExceedsReplication(factor, namespace.Quota) {
			return namespace, api.Errorf(api.CodeOverQuota, "namespace %s allows at most %d replicas of a pin, but the replication factor is %d; "+
				"lower it, or have max-replication raised", namespace.Name, namespace.Quota.MaxReplication, factor)
		}
	}
	if explicit && !by.May(api.ScopeAdmin) {
		return namespace, cmp.Or(c.checkSharedOptions(options), sharding.CheckSize(by, options))
	}
	return namespace, nil
}

// admitAmended is checkSharedOptions for a direct pin whose mode and replication come from different requests.
func (c *Decider) admitAmended(req *api.PinRequest, old, next *api.PinOptions) error {
	if next.Mode != api.ModeDirect || old.Mode == "" || req.Revision != 0 || req.By.In() == api.DefaultNamespace || req.By.May(api.ScopeAdmin) ||
		old.Mode == next.Mode && !reduction.FewerCopies(old, next) {
		return nil
	}
	return c.checkSharedOptions(api.PinOptions{Mode: next.Mode, ReplicationFactorMin: next.ReplicationFactorMin, ReplicationFactorMax: next.ReplicationFactorMax})
}

// checkSharedOptions rejects the options with which a tenant could move or multiply the replicas of
// another namespace that pins the same CID. It ignores whether one does, which must stay hidden. The
// cluster's defaults pass, because a replacement copies them.
func (c *Decider) checkSharedOptions(options api.PinOptions) error {
	differs := func(tags, defaults []string) bool { return len(tags) > 0 && !slices.Equal(tags, defaults) }
	lo, hi := options.ReplicationFactorMin, options.ReplicationFactorMax
	defaultMin, defaultMax := c.defaults()
	switch {
	case differs(options.Require, c.cfg.Require) || differs(options.Avoid, c.cfg.Avoid) || differs(options.SpreadBy, c.cfg.SpreadBy):
		return api.Errorf(api.CodeForbidden, "only administrators can constrain the placement of a pin; omit require, avoid and spread-by")
	case defaultMin == api.Everywhere:
		return nil
	case lo == api.Everywhere || hi == api.Everywhere:
		return api.Errorf(api.CodeForbidden, "only administrators can pin on every peer; give a number of replicas")
	case options.Mode == api.ModeDirect && max(lo, hi) > defaultMax:
		return api.Errorf(api.CodeForbidden, "only administrators can give a direct pin more than %d replicas", defaultMax)
	}
	return nil
}

// checkClaimCount rejects a new claim with a key beyond api.MaxClaimsPerCid. The limit is exact, because
// every new claim changes the pin's revision. The default namespace is the operator's and has no limit.
func checkClaimCount(set claims.Set, namespace, key string, replacing bool) error {
	if namespace == api.DefaultNamespace {
		return nil
	}
	if _, exists := set.Find(namespace, key); exists || key == "" {
		return nil
	}
	own, replaced := set.Of(namespace), 0
	for _, claim := range own {
		if claim.ReplacedBy.Defined() {
			replaced++
		}
	}
	switch {
	case len(own) >= 2*api.MaxClaimsPerCid:
		return api.Errorf(api.CodeOverQuota, "namespace %s has %d pin requests for %s, including %d that wait for their replacements, "+
			"and the limit for both is %d; delete some, or wait until those are pinned", namespace, len(own), set.Cid, replaced, 2*api.MaxClaimsPerCid)
	case replacing || len(own)-replaced < api.MaxClaimsPerCid:
		return nil
	}
	return api.Errorf(api.CodeOverQuota, "namespace %s has reached the limit of %d pin requests for %s; use or delete one of them",
		namespace, api.MaxClaimsPerCid, set.Cid)
}

// checkMFSScope rejects a change to the pin of a peer's MFS tree by a token without the scope node.
// Other namespaces only ever change their own claims.
func checkMFSScope(by api.Caller, pin api.Pin) error {
	if by.In() == api.DefaultNamespace && !by.May(api.ScopeNode) && pin.IsFiles() {
		return api.Errorf(api.CodeForbidden, "%s is the pin of a peer's MFS tree; changing it needs the scope node", pin.Cid)
	}
	return nil
}

// charge sets the bytes that a claim (pin request) counts toward its namespace's quota. If its size
// is unknown, it marks the claim as pending and limits it to the bytes that the namespace has left.
// added is the size that an add reported, or 0. Only the state machine can check the quota exactly,
// so it does that.
func charge(ctx context.Context, by placer, set claims.Set, namespace api.Namespace, claim api.Claim, added uint64) api.Claim {
	mode := claim.Options.Mode
	old, exists := set.Find(claim.Namespace, claim.ID.Key)
	switch {
	case namespace.Name == api.DefaultNamespace: // it is charged nothing; see needsSize
		claim.Pending = old.Pending && old.Options.Mode == mode && added == 0
		return claim
	case exists && !old.Pending && old.Options.Mode == mode:
		return claims.Completed(claim, old.Bytes)
	case added > 0 && mode == api.ModeDirect:
		return claims.Completed(claim, min(added, claims.MaxBlockBytes))
	case added > 0:
		return claims.Completed(claim, added)
	}
	if size := storedSize(ctx, withFinalSizes(by), set, namespace.Name, mode, namespace.Quota.MaxBytes > 0); size > 0 && mode == api.ModeRecursive {
		return claims.Completed(claim, size)
	}
	claim.Pending, claim.Bytes, claim.Limit = true, old.Bytes, claims.Limit(namespace, old.Bytes)
	if mode == api.ModeDirect {
		claim.Bytes = min(claim.Bytes, claims.MaxBlockBytes)
	}
	return claim
}

// withFinalSizes omits the holders that are measuring a pin again, which leaves its charge to the meter.
func withFinalSizes(by placer) placer {
	all := by.holders
	by.holders = func(ctx context.Context, pin api.Pin) api.GlobalPinInfo {
		return copies.Of(pin, all(ctx, pin)).WithFinalSizes().Info()
	}
	return by
}

// storedSize returns the size in bytes of content that is already complete in the given mode, or 0.
// If no claim of the namespace records the size, it asks the holders, but only if query is set. Another
// namespace's size may be that of an upload with further blocks.
func storedSize(ctx context.Context, by placer, set claims.Set, namespace string, mode api.PinMode, query bool) uint64 {
	if set.Pin.Revision == 0 || set.Pin.Mode != mode {
		return 0
	}
	for _, claim := range set.Of(namespace) {
		if !claim.Pending && claim.Bytes > 0 && claim.Options.Mode == api.ModeRecursive {
			return claim.Bytes
		}
	}
	if !query {
		return 0
	}
	return copies.In(by.holders(ctx, set.Pin)).Size
}

// checkClaimSize rejects a new or lowered max-size that is below the size of an existing copy, because no other
// peer could fetch the pin. own is the caller's previous pin of the CID.
func checkClaimSize(ctx context.Context, by placer, set claims.Set, namespace string, own api.Pin, options api.PinOptions) error {
	if options.MaxSize == 0 || own.MaxSize != 0 && options.MaxSize >= own.MaxSize || set.Pin.Revision == 0 || set.Pin.Mode != options.Mode {
		return nil
	}
	size := storedSize(ctx, by, set, namespace, options.Mode, false)
	if size == 0 {
		for _, holder := range copies.In(by.holders(ctx, set.Pin)).Holders() {
			if pinnedLargerThan(holder, api.Bytes(size)) {
				size = holder.Bytes
			}
		}
	}
	if api.Bytes(size) > options.MaxSize {
		return api.Errorf(api.CodeInvalid, "%s has size %s, which exceeds max-size %s; raise or omit max-size", set.Cid, api.Bytes(size), options.MaxSize)
	}
	return nil
}

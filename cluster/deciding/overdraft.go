package deciding

import (
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/held"
	"github.com/holdfast-ipfs/holdfast/state"
)

// uncounted is what the state machine counts toward max-pins and max-pending, but a new pin need not make room for.
type uncounted struct{ pins, pending uint64 }

// pinBeyondCounters commits a new claim that the state machine has refused, if it fits without the uncounted ones.
// Otherwise it returns refusal. The caller holds the namespace's lock, so that no two claims take one place.
func (c *Decider) pinBeyondCounters(ctx context.Context, req api.PinRequest, refusal error) (api.PinResult, error) {
	spare, err := c.uncountedFor(ctx, req)
	if c.logNoRoom(ctx, err); err != nil || spare.pins == 0 {
		return api.PinResult{}, refusal
	}
	result, err := c.Decide(ctx, req.Cid, func(ctx context.Context) (agreement.Command, error) {
		set, err := claims.Read(c.deps.State, req.Cid)
		if err != nil {
			return nil, err
		}
		if _, exists := set.Find(req.By.In(), req.Claim); exists {
			return nil, refusal
		}
		cmd, err := c.planClaim(ctx, req, set, c.deps.Wall(), placer{c.place, c.members, c.holderStatuses, c.unreadable}, false)
		if namespace, _ := c.deps.State.Namespace(req.By.In()); err != nil || !spare.admits(namespace, cmd, isPaidFor(set, cmd, c.deps.State.Version())) {
			return nil, refusal
		}
		if cmd.NoQuota = true; len(req.Allocations) == 0 {
			c.noteReceiver(req.Cid, req.By)
		}
		return cmd, nil
	})
	if err == nil {
		c.Unpins.credit(req.By, 1, c.deps.Wall())
	}
	return result, err
}

// uncountedFor finds the entries of the trash that stand beside their own pins, and the versions that wait for copies
// of their successors. For a replacement it adds the request that is to be replaced, and the requests that wait. Of
// those that wait, it finds at most max-pins in all.
func (c *Decider) uncountedFor(ctx context.Context, req api.PinRequest) (spare uncounted, err error) {
	namespace, _ := c.deps.State.Namespace(req.By.In())
	var waiting uint64
	if namespace.Quota.MaxPins > 0 {
		if waiting, err = held.WaitingVersions(c.deps.State, namespace); err != nil {
			return spare, err
		}
		spare.pins, err = held.SharedEntries(ctx, c.deps.State, namespace)
		spare.pins += waiting
	}
	if err != nil || req.Replaces == nil {
		return spare, err
	}
	set, err := claims.Read(c.deps.State, req.Replaces.Cid)
	old, exists := set.Find(namespace.Name, req.Replaces.Key)
	if err != nil || !exists || old.ReplacedBy.Defined() {
		return spare, err
	}
	if old.Pending {
		spare.pending++
	}
	replaced, err := claims.Replaced(c.deps.State)
	leaving := slices.DeleteFunc(replaced[namespace.Name], func(claim api.Claim) bool { return claim.Fallback })
	spare.pins += 1 + min(uint64(len(leaving)), namespace.Quota.MaxPins-waiting)
	return spare, err
}

// admits reports whether the quota has room for the new claim that is the subject of cmd.
func (u uncounted) admits(n api.Namespace, cmd state.ClaimCommand, paid bool) bool {
	claim := cmd.Put[len(cmd.Put)-1]
	left, limited := n.BytesLeft()
	return (n.Quota.MaxPins == 0 || n.Usage.Pins+n.Trash.Pins < n.Quota.MaxPins+u.pins) &&
		(n.Quota.MaxPending == 0 || !claim.Pending || n.Usage.Pending < n.Quota.MaxPending+u.pending) &&
		(!limited || paid || left > 0 && claim.Bytes <= left)
}

// isPaidFor reports whether that claim is the target of a name or a follow, for which another claim in set already pays.
func isPaidFor(set claims.Set, cmd state.ClaimCommand, version uint32) bool {
	claim := cmd.Put[len(cmd.Put)-1]
	return claims.IsTarget(claim, version) && !claim.Pending &&
		slices.ContainsFunc(set.Of(claim.Namespace), func(other api.Claim) bool { return other.Bytes-other.Exempt >= claim.Bytes })
}

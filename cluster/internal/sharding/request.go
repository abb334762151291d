package sharding

import (
	"cmp"
	"crypto/rand"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/state"
)

// MinSize returns the smallest shard size that a caller may choose.
func MinSize(by api.Caller) uint64 {
	if by.In() == api.DefaultNamespace || by.May(api.ScopeAdmin) {
		return api.MinShardSize
	}
	return claims.MinTenantShardSize
}

// CheckSize refuses a shard size that the caller may not choose.
func CheckSize(by api.Caller, options api.PinOptions) error {
	if options.InShards() && options.ShardLimit() < MinSize(by) {
		return api.Errorf(api.CodeForbidden, "only administrators can choose a shard-size below %s", api.Bytes(MinSize(by)))
	}
	return nil
}

// Decides reports whether a pin gets the form that a caller asks for. set has the caller's claims in that form.
func Decides(by api.Caller, set claims.Set, form api.Form) bool {
	if !set.RecordsForms { // the other namespaces could not get their form back
		return by.May(api.ScopeAdmin) || !slices.ContainsFunc(set.Claims, func(claim api.Claim) bool { return trash.Owner(claim.Namespace) != by.In() })
	}
	hasSay := by.May(api.ScopeAdmin) || set.FormOf(by.In()) != ""
	return !set.Shared(by.In()) || hasSay && cmp.Or(set.Wanted().Form, form) == form
}

// Request is a write that asks for shards.
type Request struct {
	Current api.Pin                  // its Revision is 0 if the pin is new
	Holders func() api.GlobalPinInfo // the reports of its own holders
	Owner   bool                     // see Decides

	ShardSize uint64
	Erasure   api.Erasure   // empty asks for replicated shards, but leaves a coded pin as it is
	Built     *api.Sharding // the shards into which an add has written all blocks, or nil
	Needed    func() bool   // the pin's finished layout has fewer copies than the add promises
	Enough    func() bool   // Built has as many copies as any write to the pin waits for
	Short     func() bool   // the finished layout has fewer copies than the pin's minimum, so a next one must stay
}

// Change returns the new form of the pin, or nil if it stays. No change gives up a form that may be complete for
// one that is not (INV-FORM). An add whose shards are not taken verifies the copies of the existing form.
func (r Request) Change() *state.ShardingChange {
	change := state.ShardingChange{}
	if now := r.Current.Sharding; r.Built != nil && (now == nil || now.Shards == 0 || r.Enough() && r.Needed()) {
		change.To, change.Leased = r.afterAdd(), true
	} else if now != nil && r.Owner && r.Erasure != "" && r.Erasure != now.Target().Erasure && (now.Next == nil || !r.Short()) {
		change.To = recode(*now, *cmp.Or(r.Built, newLayout(r.ShardSize, r.Erasure)))
		change.Leased = r.Built != nil && change.To != nil && change.To.Next != nil
	} else if r.Built != nil && now.State == api.ShardsStored && (now.Next == nil || now.Next.Shards == 0) && r.Needed() {
		change.To, change.Leased = withTarget(*now, *r.Built), true // repair adds the copies that the other claims need
	} else {
		change.To = r.afterRequest()
	}
	if change.To == nil {
		return nil
	}
	return &change
}

func (r Request) afterAdd() *api.Sharding {
	switch old := r.Current.Sharding.Target(); {
	case r.Current.RootOnly() && !r.Owner && old.Erasure != r.Built.Erasure: // the owner has chosen the code
		return recode(*inState(*r.Built, api.ShardsStored), *newLayout(old.ShardSize, old.Erasure))
	case r.Current.RootOnly(), r.hasNoWholeCopy():
		return inState(*r.Built, api.ShardsStored)
	case old != nil && old.State == api.ShardsSplitting && old.Erasure != "" && r.Erasure == "" && copies.In(r.Holders()).HasCopy():
		return nil // its conversion to a code goes on
	case r.maySplit():
		return inState(*r.Built, api.ShardsSplitting)
	case copies.In(r.Holders()).HasCopy():
		return nil
	}
	return inState(*r.Built, api.ShardsJoining)
}

func (r Request) afterRequest() *api.Sharding {
	now := cmp.Or(r.Current.Sharding, newLayout(r.ShardSize, r.Erasure))
	switch {
	case r.Current.RootOnly():
		return nil
	case r.hasNoWholeCopy() && now.Complete():
		return inState(*now, api.ShardsStored)
	case r.hasNoWholeCopy():
		return inState(*now, api.ShardsBuilding)
	case r.maySplit() && now.State != api.ShardsSplitting:
		return inState(*now, api.ShardsSplitting)
	}
	return nil
}

func (r Request) maySplit() bool { return r.Owner && !r.Current.IsFiles() }

// hasNoWholeCopy reports whether no holder has the entire DAG or is about to: none was asked to, or it does not fit.
func (r Request) hasNoWholeCopy() bool {
	if r.Current.Revision == 0 || r.Current.Mode.MaxDepth() >= 0 {
		return true
	}
	reports := copies.In(r.Holders())
	return reports.Possible() == 0 && (r.Owner || reports.Fetching+reports.Waiting == 0) &&
		reports.Any(func(h copies.Holder) bool { return h.Reason == api.ReasonTooLarge || h.Reason == api.ReasonDiskFull })
}

func newLayout(shardSize uint64, code api.Erasure) *api.Sharding {
	return &api.Sharding{Layout: rand.Text(), ShardSize: shardSize, Erasure: code}
}

func inState(s api.Sharding, state api.ShardingState) *api.Sharding {
	s.State, s.Problem, s.Next = state, "", nil
	return &s
}

// FromWholeCopies returns the form in which the holders keep whole copies until new shards are built from them. The
// old shards may only be out of reach, so they stay until then.
func FromWholeCopies(now api.Sharding) *api.Sharding {
	to := inState(*newLayout(now.Target().ShardSize, now.Target().Erasure), api.ShardsSplitting)
	to.Base = cmp.Or(now.Base, now.Layout)
	return to
}

// restarted returns the form in which the Target of now is built again.
func restarted(now api.Sharding) *api.Sharding {
	old := now.Target()
	to := inState(*newLayout(old.ShardSize, old.Erasure), old.State)
	to.Base, to.Problem = cmp.Or(old.Base, old.Layout), old.Problem // the other shards may have the only copy of their blocks
	if old.State == api.ShardsSplitting {                           // the size decides which claims count, and so the form
		to.Bytes = old.Bytes
	}
	return withTarget(now, *to)
}

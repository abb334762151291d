package sharding

import (
	"cmp"
	"crypto/rand"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/state"
)

// minTenantShardSize keeps a tenant from multiplying the entries of the pinset, which no quota counts.
const minTenantShardSize = 16 << 20

// CheckSize refuses a shard size that the caller may not choose.
func CheckSize(by api.Caller, options api.PinOptions) error {
	if options.Shard && options.ShardLimit() < minTenantShardSize && by.In() != api.DefaultNamespace && !by.May(api.ScopeAdmin) {
		return api.Errorf(api.CodeForbidden, "only administrators can choose a shard-size below %s", api.Bytes(minTenantShardSize))
	}
	return nil
}

// Owns reports whether a caller decides the form of a pin with the given claims. Otherwise one tenant could
// force another's content onto single peers.
func Owns(by api.Caller, claims []api.Claim) bool {
	return by.May(api.ScopeAdmin) || !slices.ContainsFunc(claims, func(claim api.Claim) bool { return trash.Owner(claim.Namespace) != by.In() })
}

// Request is what a write means for the form of a pin.
type Request struct {
	Current api.Pin                  // its Revision is 0 if the pin is new
	Status  func() api.GlobalPinInfo // of Current
	Owner   bool                     // see Owns

	ShardSize uint64        // not 0 if the write asks for shards
	Built     *api.Sharding // the shards into which an add has written all blocks
	Uploaded  bool          // an add has written whole copies
}

// Change returns the new form of the pin, or nil if it stays. No change gives up the only complete form, nor
// the blocks of an add unless the cluster has them already (INV-FORM).
func (r Request) Change() *state.ShardingChange {
	var to *api.Sharding
	switch {
	case r.Built != nil:
		to = r.afterShardedAdd()
	case r.ShardSize > 0:
		to = r.afterRequest()
	case r.Uploaded && r.Current.RootOnly():
		to = r.afterWholeAdd()
	}
	if to == nil {
		return nil
	}
	return &state.ShardingChange{To: to, Leased: r.Built != nil}
}

func (r Request) afterShardedAdd() *api.Sharding {
	switch {
	case r.Current.RootOnly() && r.readable():
		return nil
	case r.Current.RootOnly(), r.hasNoWholeCopy():
		return inState(*r.Built, api.ShardsStored)
	case r.maySplit():
		return inState(*r.Built, api.ShardsSplitting)
	case copies.In(r.Status()).HasCopy():
		return nil
	}
	return inState(*r.Built, api.ShardsJoining)
}

func (r Request) afterRequest() *api.Sharding {
	now := cmp.Or(r.Current.Sharding, newLayout(r.ShardSize))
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

func (r Request) afterWholeAdd() *api.Sharding {
	if r.readable() {
		return nil
	}
	return inState(*newLayout(r.Current.Sharding.ShardSize), api.ShardsSplitting)
}

func (r Request) maySplit() bool { return r.Owner && !r.Current.IsFiles() }

// readable reports whether the shards have a complete copy of every block now.
func (r Request) readable() bool {
	if !r.Current.Sharding.Complete() {
		return false
	}
	shards := r.Status().Sharding
	return shards != nil && shards.Survives >= 0
}

// hasNoWholeCopy reports whether no holder has the entire DAG or is about to: none was asked to, or it does not fit.
func (r Request) hasNoWholeCopy() bool {
	if r.Current.Revision == 0 || r.Current.Mode.MaxDepth() >= 0 {
		return true
	}
	reports := copies.In(r.Status())
	return reports.Possible() == 0 &&
		reports.Any(func(h copies.Holder) bool { return h.Reason == api.ReasonTooLarge || h.Reason == api.ReasonDiskFull })
}

func newLayout(shardSize uint64) *api.Sharding {
	return &api.Sharding{Layout: rand.Text(), ShardSize: shardSize}
}

func inState(s api.Sharding, state api.ShardingState) *api.Sharding {
	s.State, s.Problem = state, ""
	return &s
}

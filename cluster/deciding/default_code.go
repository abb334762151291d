package deciding

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/shard/defaultcode"
	"github.com/holdfast-ipfs/holdfast/state"
)

// defaultForm returns the conversion to the namespace's erasure code that an add of whole copies starts, or nil.
// next has the options of the pin. The meter does the same for a pin by CID.
func (c *Decider) defaultForm(req *api.PinRequest, set *claims.Set, next *api.PinOptions, by placer) *state.ShardingChange {
	if req.Size == 0 || req.Revision != 0 || set.Pin.Revision != 0 && !set.Pin.Claimed {
		return nil
	}
	namespace, _ := c.deps.State.Namespace(req.By.In())
	if namespace.Erasure == "" {
		return nil
	}
	added := api.Claim{Namespace: namespace.Name, ID: api.ClaimID{Key: req.Claim}, Options: req.Options, Pending: true}
	to := defaultcode.Form(namespace, api.Pin{PinOptions: *next}, append(slices.Clip(set.Claims), added), req.Size, len(by.members()))
	if to == nil {
		return nil
	}
	return &state.ShardingChange{To: to}
}

// withNamedHolders makes the replication of a claim that names holders its own. The names are not stored, so the
// namespace's code would otherwise replace those copies.
func withNamedHolders(open api.Inherited, namespace api.Namespace, holders []peer.ID) api.Inherited {
	open.Replication = open.Replication && (len(holders) == 0 || namespace.Erasure == "")
	return open
}

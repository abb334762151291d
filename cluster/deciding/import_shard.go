package deciding

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/transition"
	"github.com/holdfast-ipfs/holdfast/state"
)

// checkImportedForm checks that caller may import the Sharding or ShardOf of line over the current pin.
func checkImportedForm(line *api.BulkLine, caller api.Caller, current api.Pin) error {
	switch saved := line.Import; {
	case (saved.Sharding != nil || saved.ShardOf != "") && !caller.May(api.ScopeAdmin):
		return api.Errorf(api.CodeForbidden, "only administrators can import sharded pins")
	case saved.ShardOf != "" && (saved.Claim != nil || caller.In() != api.DefaultNamespace):
		return api.Errorf(api.CodeInvalid, "shard %s cannot be imported into a namespace; import it without one", line.Cid)
	case current.Revision == 0 || current.ShardOf == saved.ShardOf:
		return nil
	case current.IsShard():
		return api.Errorf(api.CodeInvalid, "%s is a shard of another pin; remove its line", line.Cid)
	}
	return api.Errorf(api.CodeInvalid, "shard %s exists as an ordinary pin; unpin it, and import again", line.Cid)
}

// planShardImport returns the command that adds a missing shard to the layout of an existing pin.
func (c *Decider) planShardImport(ctx context.Context, line *api.BulkLine, current api.Pin, now time.Time, by placer) (state.PinCommand, error) {
	if _, needed, err := c.deps.State.PinOfLayout(line.Import.ShardOf); !needed || current.Revision != 0 {
		return state.PinCommand{}, cmp.Or(err, agreement.ErrNothingToDo)
	}
	shard, err := c.importedPin(line, current, now)
	shard.Type, shard.ShardOf, shard.Inherited = api.TypeShard, line.Import.ShardOf, api.Inherited{}
	if shard.Stripe = line.Import.Stripe; err == nil && shard.Stripe != nil {
		shard.ReplicationFactorMin, shard.ReplicationFactorMax = 1, 1
		shard.Allocations, err = c.placeInStripe(ctx, shard, line.Import.Allocations, by)
	} else if err == nil && !shard.IsEverywhere() {
		shard.Allocations, err = c.placeImport(ctx, shard, line.Import, current, by)
	}
	return state.PinCommand{Pin: shard, RequestID: line.RequestID, At: now}, err
}

// placeInStripe chooses the holders of an imported shard of a stripe. The exported ones stay even if they are not
// members: they may yet join with the only copy, and another peer may be that of a shard which is imported later.
func (c *Decider) placeInStripe(ctx context.Context, shard api.Pin, named []peer.ID, by placer) ([]peer.ID, error) {
	request := c.requestFor(shard)
	if free := slices.DeleteFunc(slices.Clone(named), request.HasSibling); len(free) > 0 { // INV-STRIPE
		return free, nil
	}
	decision, err := by.place(ctx, request)
	return decision.Allocations, err
}

// importedClaimForm returns the form of the claim that line stores in a namespace. One that already needs the entire
// DAG keeps its form if that survives more failures than the saved one, and a pin also if it survives as many.
func importedClaimForm(line *api.BulkLine, set *claims.Set, namespace string) api.Form {
	own, saved := set.FormOf(namespace), api.Claim{Form: promise.FormOf(line.Import.Sharding), Options: line.Options}
	switch claim := line.Import.Claim; {
	case !set.RecordsForms && own != "":
		return own
	case !set.RecordsForms && set.Shared(namespace):
		return promise.FormOf(set.Pin.Sharding)
	case set.RecordsForms && claim != nil && claim.Form != "":
		saved.Form = claim.Form
	}
	if own == "" || line.Options.Mode.MaxDepth() >= 0 {
		return cmp.Or(own, saved.Form)
	}
	present := promise.Derive(append(set.Recursive(namespace), api.Claim{Form: own, Options: line.Options})).Copies
	inTrash := !slices.ContainsFunc(set.Recursive(namespace), func(claim api.Claim) bool { return claim.Trashed == nil })
	if asked := promise.Of(&saved).Copies; asked > present || asked == present && inTrash {
		return saved.Form
	}
	return own
}

// importedForm sets the Sharding of next, which replaces current, and returns the change or nil.
func (c *Decider) importedForm(ctx context.Context, line *api.BulkLine, current api.Pin, next *api.Pin) (*state.ShardingChange, error) {
	if next.Sharding = current.Sharding; line.Import.Sharding == nil || next.Mode.MaxDepth() >= 0 {
		return nil, nil
	}
	change, err := c.nextForm(ctx, &claimWrite{}, current, transition.Wanted{Given: line.Import.Sharding}, transition.Import)
	if change != nil {
		next.Sharding = change.To
	}
	return change, err
}

func (c *Decider) countShards(layout string) (n uint64, _ error) {
	for _, err := range c.deps.State.Shards(layout) {
		if err != nil {
			return 0, err
		}
		n++
	}
	return n, nil
}

package deciding

import (
	"cmp"
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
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
	if err == nil && !shard.IsEverywhere() {
		shard.Allocations, err = c.placeImport(ctx, shard, line.Import.Allocations, current, by)
	}
	return state.PinCommand{Pin: shard, RequestID: line.RequestID, At: now}, err
}

// importedForm sets the Sharding of next, which replaces current, and returns the change or nil. A pin of the
// entire DAG keeps its form.
//
// A layout with a lease has just been written from a content backup. If that had every block, it replaces other
// shards. It is stored as unfinished, so that a holder checks and measures it.
func (c *Decider) importedForm(line *api.BulkLine, current api.Pin, next *api.Pin) (*state.ShardingChange, error) {
	saved := line.Import.Sharding
	next.Sharding = current.Sharding
	if saved == nil || next.Mode.MaxDepth() >= 0 || current.Sharding != nil && current.Sharding.Layout == saved.Layout {
		return nil, nil
	}
	lease, err := c.deps.State.Record(state.RecordKey{Kind: state.ShardLeaseKind, Name: saved.Layout})
	leased := lease.Revision != 0
	isNew := current.Revision == 0 || current.Mode.MaxDepth() >= 0 && current.Sharding == nil
	if replaces := leased && saved.Complete() && current.RootOnly(); err != nil || !isNew && !replaces {
		return nil, err
	}
	if next.Sharding = saved; saved.Complete() && saved.Shards == 0 {
		next.Sharding = &api.Sharding{State: api.ShardsBuilding, Layout: saved.Layout, ShardSize: saved.ShardSize}
	}
	return &state.ShardingChange{To: next.Sharding, Leased: leased}, nil
}

// restoredForm is importedForm for a pin that otherwise stays as it is. It fails with agreement.ErrNothingToDo
// if the form stays too.
func (c *Decider) restoredForm(line *api.BulkLine, pin *api.Pin) (*state.ShardingChange, error) {
	change, err := c.importedForm(line, *pin, pin)
	if change == nil {
		return nil, cmp.Or(err, agreement.ErrNothingToDo)
	}
	return change, nil
}

package transition

import (
	"cmp"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// writeShards decides a write that asks for shards. An add whose shards are not taken verifies the copies of the
// existing form.
func (d *decision) writeShards() Step {
	change := state.ShardingChange{}
	switch now, built, code := d.now, d.Given, d.Form.Code(); {
	case built != nil && (now == nil || now.Shards == 0 || d.is(AddEnough) && d.is(AddNeeded)):
		change.To, change.Leased = d.afterAdd(*built), true
	case now != nil && d.Owner && code != "" && code != now.Target().Erasure && (now.Next == nil || !d.is(ShardsShort)):
		change.To = recode(*now, *cmp.Or(built, d.newLayout(api.ShardsSplitting, d.ShardSize, code)))
		change.Leased = built != nil && change.To != nil && change.To.Next != nil
	case built != nil && now.State == api.ShardsStored && (now.Next == nil || now.Next.Shards == 0) && d.is(AddNeeded):
		change.To, change.Leased = WithTarget(*now, *built), true // repair adds the copies that the other claims need
	default:
		change.To = d.afterRequest()
	}
	if change.To == nil {
		return Step{}
	}
	return Step{Change: &change}
}

func (d *decision) afterAdd(built api.Sharding) *api.Sharding {
	switch old := d.now.Target(); {
	case d.pin.RootOnly() && !d.Owner && old.Erasure != built.Erasure: // the owner has chosen the code
		return recode(*inState(built, api.ShardsStored), *d.newLayout(api.ShardsSplitting, old.ShardSize, old.Erasure))
	case d.pin.RootOnly(), d.hasNoWholeCopy():
		return inState(built, api.ShardsStored)
	case old != nil && old.State == api.ShardsSplitting && old.Erasure != "" && d.Form.Code() == "" && d.is(WholeCopy):
		return nil // its conversion to a code goes on
	case d.maySplit():
		return inState(built, api.ShardsSplitting)
	case d.is(WholeCopy):
		return nil
	}
	return inState(built, api.ShardsJoining)
}

func (d *decision) afterRequest() *api.Sharding {
	now := cmp.Or(d.now, d.newLayout("", d.ShardSize, d.Form.Code()))
	switch {
	case d.pin.RootOnly():
		return nil
	case d.hasNoWholeCopy() && now.Complete():
		return inState(*now, api.ShardsStored)
	case d.hasNoWholeCopy():
		return inState(*now, api.ShardsBuilding)
	case d.maySplit() && now.State != api.ShardsSplitting:
		return inState(*now, api.ShardsSplitting)
	}
	return nil
}

func (d *decision) maySplit() bool { return d.Owner && !d.pin.IsFiles() }

// hasNoWholeCopy reports whether no holder has the entire DAG or is about to: none was asked to, or it does not fit.
func (d *decision) hasNoWholeCopy() bool {
	return d.pin.Revision == 0 || d.pin.Mode.MaxDepth() >= 0 ||
		!d.is(WholePossible) && (d.Owner || !d.is(WholeFetching)) && d.is(WholeTooLarge)
}

// addWhole takes the whole copies of an add, unless the shards can acknowledge it. A lost shard cannot be repaired
// from those copies, because its manifest is lost too.
func (d *decision) addWhole() Step {
	switch now := d.now; {
	case d.pin.Mode.MaxDepth() < 0 && now.Complete() && !d.is(AddNeeded): // the shards of a shallow pin are about to go
		return Step{}
	case d.Form == api.FormWhole && !now.Complete() && now.Base == "" && now.Shards == 0 && !d.is(HasShards):
		return to(nil) // any shard may have the only copy of its blocks
	}
	return to(d.fromWholeCopies())
}

// imported decides an import. A pin of the entire DAG keeps its form. A next layout is not imported; the leader builds
// another if the claims ask for it.
//
// A layout with a lease has just been written from a content backup. If that had every block, it replaces other
// shards. It is stored as unfinished, so that a holder checks and measures it.
//
// The blocks of any other layout may have been removed since the export. It is stored as unfinished too, until the
// leader has found its shards complete or has had new ones built.
func (d *decision) imported(saved api.Sharding) Step {
	saved.Next, saved.Base = nil, ""
	isNew := d.pin.Revision == 0 || d.pin.Mode.MaxDepth() >= 0 && d.now == nil
	switch {
	case d.now != nil && d.now.Layout == saved.Layout:
		return Step{}
	case !isNew && !(saved.Complete() && d.pin.RootOnly() && d.is(GivenLeased)):
		return d.resumed(saved)
	case saved.Complete() && saved.Shards == 0:
		saved = api.Sharding{State: api.ShardsBuilding, Layout: saved.Layout, ShardSize: saved.ShardSize, Erasure: saved.Erasure}
	case saved.State == api.ShardsStored:
		saved.State = api.ShardsBuilding
	}
	return Step{Change: &state.ShardingChange{To: &saved, Leased: d.is(GivenLeased)}}
}

// resumed gives a pin its saved layout again if an earlier import stopped before the shards, and the leader has
// begun to build others. That build cannot end if some blocks must be decoded from the saved parity. Whole copies
// that the pin has meanwhile stay until the saved layout is complete.
func (d *decision) resumed(saved api.Sharding) Step {
	if now := d.now; now == nil || now.Complete() || now.Base != saved.Layout || now.Erasure != saved.Erasure || d.is(GivenImported) {
		return Step{}
	}
	if saved.State = d.now.State; d.is(HasShards) {
		saved.Base = d.now.Layout
	}
	return to(&saved)
}

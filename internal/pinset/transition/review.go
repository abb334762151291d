package transition

import "github.com/holdfast-ipfs/holdfast/api"

// review ends a build or a conversion, or starts it again.
func (d *decision) review() Step {
	if d.now.State == api.ShardsJoining || d.pin.Mode.MaxDepth() >= 0 {
		if d.is(WholeReady) {
			return to(d.split()) // the claim that needed whole copies may have left
		}
		return Step{}
	}
	form := d.afterBuild(*d.now, *d.now.Target())
	if form == nil {
		return Step{}
	}
	return Step{Change: to(form).Change, PlaceRoot: form.RootHolders() != d.now.RootHolders() && !d.pin.IsEverywhere()}
}

// afterBuild returns the form that follows from the progress of the target, or nil if the pin stays as it is.
func (d *decision) afterBuild(now, target api.Sharding) *api.Sharding {
	switch {
	case now.Shards == 0 && !d.is(HasShards):
		return nil
	case d.is(OverLimit):
		return d.newLayout(api.ShardsBuilding, now.ShardSize, now.Erasure)
	case target.Complete():
		return nil
	case now.Next != nil && target.Erasure == now.Erasure && target.Shards == 0 && d.is(ShardsReadable):
		return inState(now, now.State) // refetched shards are back, and their repair moves fewer bytes than the rest of the build
	case d.takesOver(target):
		target.Base = ""
		return inState(target, api.ShardsStored)
	case !d.is(TargetGone) && !d.is(TargetOverdue) || !d.mayGiveUp():
		return nil
	case now.State == api.ShardsBuilding && now.Bytes > 0 && !d.is(TargetHasPeers) && d.is(WholeFits):
		return d.fromWholeCopies() // the holders fetch its blocks while these exist
	}
	return d.restarted(now)
}

// mayGiveUp reports whether a target that is lost or out of reach may be built again. It then becomes the Base. A pin has
// only one, and a next layout none, so otherwise its shards go, which the silence of a member does not justify.
func (d *decision) mayGiveUp() bool {
	switch now := d.now; {
	case now.Next == nil && now.Base == "", now.Next != nil && d.is(ShardsReadable), now.State == api.ShardsSplitting && d.is(WholeCopy):
		return true
	}
	return !d.is(TargetAway)
}

// takesOver reports whether the pin needs nothing but its target. The stripes of a conversion must be test-decoded,
// unless the old form is unreadable although all members that hold it answer.
func (d *decision) takesOver(target api.Sharding) bool {
	if target.Shards == 0 {
		return false
	}
	if target.Erasure == "" || target.State == api.ShardsBuilding {
		return d.is(TargetReady)
	}
	return target.Verified && d.is(TargetReady) || d.is(TargetOutlived) && (target.Verified || !d.is(HolderAway))
}

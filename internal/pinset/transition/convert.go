package transition

import (
	"cmp"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// needsNext reports whether the next layout must be finished although another form is wanted, because the present
// shards are below the pin's minimum.
func (d *decision) needsNext() bool {
	if d.now == nil || d.now.Next == nil || d.Form == promise.FormOf(d.now) || !d.is(ShardsShort) {
		return false
	}
	switch next, readable := d.now.Next, d.is(ShardsReadable); {
	case !readable && next.Shards > 0:
		return true
	case readable && next.Shards == 0 && next.Problem != "": // it may take the space that their repair needs
		return false
	}
	return d.is(TargetHasPeers)
}

func (d *decision) toShards() Step {
	switch now, code := d.now, d.Form.Code(); {
	case now == nil:
	case !d.Owner:
		return Step{}
	case code != now.Target().Erasure:
		if form := recode(*now, *d.newLayout(api.ShardsSplitting, cmp.Or(d.ShardSize, max(now.ShardSize, d.MinShardSize)), code)); form != nil {
			return to(form)
		}
		return Step{Refusal: api.Errorf(api.CodeConflict, "%s is still %s; wait until that has ended, and convert it then",
			d.pin.Cid, copies.DescribeSharding(now))}
	case d.ShardSize != 0 && d.ShardSize != now.Target().ShardSize:
		return Step{Refusal: api.Errorf(api.CodeConflict, "%s already has shards of %s; for another size, convert it to whole copies first",
			d.pin.Cid, api.Bytes(now.Target().ShardSize))}
	case code != "" && now.State == api.ShardsJoining && !d.is(WholePossible) && d.is(StripesReadable): // even if they are degraded
		return Step{Change: to(inState(*now, api.ShardsStored)).Change, PlaceRoot: true}
	}
	d.ShardSize = cmp.Or(d.ShardSize, api.DefaultShardSize)
	if form := d.afterRequest(); form != nil {
		return to(form)
	}
	return Step{}
}

func (d *decision) toWhole() Step {
	switch now, rootOnly := d.now, d.pin.RootOnly(); {
	case !d.Owner || promise.FormOf(now) == api.FormWhole:
		return Step{}
	case now.Shards > 0:
		return to(inState(*now, api.ShardsJoining))
	case now.Base != "" && (rootOnly || !d.is(WholeMinimum)), rootOnly && d.is(HasShards):
		return Step{Refusal: api.Errorf(api.CodeConflict,
			"the shards of %s are still being built, and may have the only copy of their blocks; wait until it is pinned, or unpin it", d.pin.Cid)}
	}
	return to(nil)
}

// followClaims starts the conversion to the form that the claims need, as soon as the present one allows it.
func (d *decision) followClaims() Step {
	if d.now == nil {
		return to(d.split())
	}
	now, code := *d.now, d.Form.Code()
	switch {
	case now.State == api.ShardsBuilding && (now.Shards > 0 || d.is(TargetHasPeers)):
		return Step{} // a build goes on while it can, because whole copies of an unknown size may fit nowhere
	case now.State == api.ShardsBuilding && d.Form == api.FormWhole:
		return to(d.fromWholeCopies())
	case d.Form == api.FormWhole:
		return d.toWhole()
	case now.State == api.ShardsStored:
		form := recode(now, *d.newLayout(api.ShardsSplitting, now.Target().ShardSize, code))
		if form.Next == nil && now.Next != nil && !d.is(ShardsReadable) {
			form = d.refetched()
		}
		return to(form)
	case now.State == api.ShardsJoining && now.Erasure == code:
		return d.toShards()
	case now.State == api.ShardsJoining: // review splits its whole copies
		return Step{}
	}
	now.Erasure = code // whole copies must not give way to a weaker code
	return to(d.restarted(now))
}

package transition

import (
	"cmp"

	"github.com/holdfast-ipfs/holdfast/api"
)

func (d *decision) newLayout(in api.ShardingState, shardSize uint64, code api.Erasure) *api.Sharding {
	return &api.Sharding{State: in, Layout: d.Layout, ShardSize: shardSize, Erasure: code}
}

func inState(s api.Sharding, state api.ShardingState) *api.Sharding {
	s.State, s.Problem, s.Next = state, "", nil
	return &s
}

// WithTarget returns now with another Target.
func WithTarget(now, target api.Sharding) *api.Sharding {
	if now.State != api.ShardsStored {
		return &target
	}
	now.Next = &api.NextLayout{Layout: target.Layout, ShardSize: target.ShardSize, Erasure: target.Erasure, Shards: target.Shards,
		Verified: target.Verified, Problem: target.Problem}
	return &now
}

// recode returns the form that leads from now to a layout with another code than its Target. It returns nil
// while a layout that is not in the state sharded may have the only copy of some blocks.
func recode(now, layout api.Sharding) *api.Sharding {
	switch {
	case now.State == api.ShardsStored && now.Erasure == layout.Erasure:
		return inState(now, now.State)
	case now.State == api.ShardsStored, now.State == api.ShardsSplitting && now.Shards == 0:
		layout.Base = now.Base
		return WithTarget(now, *inState(layout, api.ShardsSplitting))
	}
	return nil
}

// split returns the form in which whole copies get the wanted one, or nil if they stay.
func (d *decision) split() *api.Sharding {
	if d.Form == "" || d.Form == api.FormWhole {
		return nil
	}
	return d.newLayout(api.ShardsSplitting, d.ShardSize, d.Form.Code())
}

// fromWholeCopies returns the form in which the holders keep whole copies until new shards are built from them. The
// old shards may only be out of reach, so they stay until then.
func (d *decision) fromWholeCopies() *api.Sharding {
	form := d.newLayout(api.ShardsSplitting, d.now.Target().ShardSize, d.now.Target().Erasure)
	form.Base = cmp.Or(d.now.Base, d.now.Layout)
	return form
}

// refetched returns the form in which a finished layout is built again, from any node that has the content. Its
// shards may only be out of reach, so they stay in use until the new ones are complete.
func (d *decision) refetched() *api.Sharding {
	return WithTarget(*d.now, *d.newLayout(api.ShardsSplitting, d.now.ShardSize, d.now.Erasure))
}

// restarted returns the form in which the Target of now is built again.
func (d *decision) restarted(now api.Sharding) *api.Sharding {
	old := now.Target()
	form := d.newLayout(old.State, old.ShardSize, old.Erasure)
	form.Base, form.Problem = cmp.Or(old.Base, old.Layout), old.Problem // the other shards may have the only copy of their blocks
	if old.State == api.ShardsSplitting {                               // the size decides which claims count, and so the form
		form.Bytes = old.Bytes
	}
	return WithTarget(now, *form)
}

package deciding

import (
	"cmp"
	"context"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/sharding"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/transition"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/shard/defaultcode"
	"github.com/holdfast-ipfs/holdfast/state"
)

// planForm returns the command of a write, with the form that its claim asks for and any change to that of the pin.
// It makes the changes that the write itself needs or allows. The leader's conversions make the others.
func (c *Decider) planForm(ctx context.Context, w *claimWrite) (state.ClaimCommand, error) {
	req, current := &w.req, &w.set.Pin
	if current.IsShard() {
		return state.ClaimCommand{}, api.Errorf(api.CodeInvalid,
			"%s is a shard, which takes its options from the pin that it belongs to; change that pin", req.Cid)
	}
	own := w.had
	if own == "" && !w.set.RecordsForms {
		own = promise.FormOf(current.Sharding)
	}
	if req.Revision != 0 || w.claim.Options.Mode.MaxDepth() >= 0 {
		return w.command(cmp.Or(own, api.FormWhole)), nil
	}
	asked, baseLayout, err := c.withFormOfBase(w)
	if err != nil {
		return state.ClaimCommand{}, err
	}
	if asked.InShards() || req.Shards != nil {
		return c.planShards(ctx, w, asked, baseLayout)
	}
	w.claim.Pending = w.claim.Pending || c.needsSize(w)
	cmd := w.command(cmp.Or(c.defaultForm(w), own, api.FormWhole))
	if len(req.Allocations) > 0 && req.Written > 0 && placedAs(&w.set, &cmd).RootOnly() {
		err = c.takeAddedCopies(ctx, w, &cmd)
	}
	return cmd, err
}

// withFormOfBase returns the options of a request. The new version in a pin update is about as large as the old one,
// so it also asks for the form that its namespace gave that one, and needs its layout.
func (c *Decider) withFormOfBase(w *claimWrite) (asked api.PinOptions, layout string, _ error) {
	req := &w.req
	if !req.Options.PinUpdate.Defined() || w.had != "" || len(req.Allocations) > 0 || req.Shards != nil {
		return req.Options, "", nil
	}
	base, err := claims.Read(c.deps.State, req.Options.PinUpdate)
	like := api.Sharding{State: api.ShardsStored, ShardSize: api.DefaultShardSize}
	if now := base.Pin.Sharding; now != nil {
		layout, like.ShardSize = now.Layout, now.Target().ShardSize
	}
	form := base.FormOf(w.claim.Namespace)
	if form == "" || form == api.FormWhole {
		return req.Options, layout, err
	}
	if namespace, _ := c.deps.State.Namespace(w.claim.Namespace); req.By.May(api.ScopeAdmin) || defaultcode.Allows(namespace, form.Code()) {
		like.Erasure = form.Code()
	}
	return like.Request(req.Options), layout, err
}

// planShards is planForm for a write that asks for shards or has written them.
func (c *Decider) planShards(ctx context.Context, w *claimWrite, asked api.PinOptions, baseLayout string) (state.ClaimCommand, error) {
	req, current, namespace := &w.req, w.set.Pin, w.claim.Namespace
	form, own := promise.Sharded(asked.Erasure), w.had
	chooses := asked.InShards() && mayRecode(req, &w.set) // the default code of an add converts no existing pin
	keeps := own != "" && (!chooses || asked.Erasure == "" && own.Code() != "")
	if keeps {
		form = own
	} else if !asked.InShards() {
		form = promise.FormOf(req.Shards)
	}
	cmd := w.command(form)
	wanted := transition.Wanted{Form: promise.Sharded(asked.Erasure), Given: req.Shards, ShardSize: max(asked.ShardLimit(), sharding.MinSize(req.By)),
		Owner: chooses && !cmd.Pin.IsEverywhere() && sharding.Decides(req.By, w.set.With(w.set.InForm(namespace, form, []api.Claim{w.claim}, nil)...), form)}
	change, err := c.nextForm(ctx, w, current, wanted, transition.WriteShards)
	if err != nil {
		return cmd, err
	}
	if change != nil {
		if current.Revision == 0 {
			change.To.Base = cmp.Or(baseLayout, change.To.Base)
		}
		current.Sharding = change.To
	}
	// Any other claim keeps its form, and the leader converts the pin when it can.
	cannotSplit := !keeps && change == nil && !w.set.Shared(namespace) && (cmd.Pin.IsEverywhere() || current.IsFiles())
	if !w.set.RecordsForms || cannotSplit {
		cmd = w.command(promise.FormOf(current.Sharding))
	}
	if change == nil {
		return cmd, nil
	}
	code := change.To.Target().Erasure
	if cmd.Sharding = change; code == "" || code != form.Code() || req.Shards != nil || change.To.Target().Shards > 0 {
		return cmd, nil // the write needs no new stripes
	}
	_, err = w.by.place(ctx, sharding.StripeRequest(req.Cid, cmd.Pin.PinOptions, code))
	return cmd, sharding.CheckStripe(code, err)
}

// nextForm returns the change that a write makes to the form of current, or nil.
func (c *Decider) nextForm(ctx context.Context, w *claimWrite, current api.Pin, wanted transition.Wanted,
	event transition.Event) (*state.ShardingChange, error) {
	holders := w.by.holders
	whole := sync.OnceValue(func() copies.Summary { return copies.Of(current, holders(ctx, current)) })
	step, err := transition.Decide(current, wanted, event, func(fact transition.Fact) (bool, error) {
		switch fact {
		case transition.HasShards:
			n, err := c.countShards(current.Sharding.Layout)
			return n > 0, err
		case transition.ShardsLost:
			return w.by.unreadable(ctx, current), nil
		case transition.ShardsShort:
			return sharding.CopiesOf(ctx, c.ask(), current) < max(1, current.ReplicationFactorMin), nil
		case transition.AddNeeded:
			if event == transition.AddWhole {
				return c.needsAddedCopies(ctx, w), nil
			}
			return c.needsAddedShards(ctx, wanted.Given.Erasure, current, w.awaited()), nil
		case transition.AddEnough:
			return c.addedEnough(wanted.Given, current), nil
		case transition.GivenLeased:
			lease, err := c.deps.State.Record(state.RecordKey{Kind: state.ShardLeaseKind, Name: wanted.Given.Layout})
			return lease.Revision != 0, err
		case transition.GivenImported:
			n, err := c.countShards(wanted.Given.Layout)
			return n >= wanted.Given.Shards, err
		}
		return fact.In(whole()), nil
	})
	return step.Change, err
}

// takeAddedCopies amends cmd, an add of whole copies to a pin that has only shards, unless these can acknowledge it.
// So it never waits for the code of another namespace.
func (c *Decider) takeAddedCopies(ctx context.Context, w *claimWrite, cmd *state.ClaimCommand) error {
	change, err := c.nextForm(ctx, w, w.set.Pin, transition.Wanted{Form: w.claim.Form}, transition.AddWhole)
	if change == nil {
		return err
	}
	if cmd.Sharding = change; w.had == "" || w.claim.Form == api.FormWhole { // the holders of the root give way to those of the copies
		w.set.Pin.Allocations, cmd.Pin.Allocations = nil, nil
	}
	return nil
}

// needsAddedCopies reports whether the shards of a pin cannot supply every block, or have too few copies for an add
// that has written whole ones.
func (c *Decider) needsAddedCopies(ctx context.Context, w *claimWrite) bool {
	awaited := w.awaited()
	if exceedsCode(awaited.ReplicationFactorMin, w.set.Pin) {
		return true
	}
	needed := max(1, awaited.ReplicationFactorMin)
	if w.had == "" || w.had == api.FormWhole { // its namespace has not asked for these shards
		needed = awaited.WantedCopies()
	}
	info, err := c.deps.Statuses.Status(ctx, w.set.Cid, false)
	return err == nil && info.Sharding != nil && info.Sharding.Survives+1 < needed
}

// shardingAfter returns the Sharding of a pin once cmd is applied.
func shardingAfter(set *claims.Set, cmd *state.ClaimCommand) *api.Sharding {
	if cmd.Sharding != nil {
		return cmd.Sharding.To
	}
	return set.Pin.Sharding
}

// placedAs returns the pin of cmd with the options by which its holders are chosen. Shard is set if they store
// only the root block.
func placedAs(set *claims.Set, cmd *state.ClaimCommand) api.Pin {
	pin := *cmd.Pin
	pin.Sharding = shardingAfter(set, cmd)
	if pin.Shard = pin.RootOnly(); pin.ReplicationFactorMax > 0 {
		pin.ReplicationFactorMax = max(pin.ReplicationFactorMax, pin.Sharding.RootHolders())
	}
	return pin
}

// shardsInstead returns the command that builds the shards which a claim asks for, if a holder has no room for
// a whole copy and none has one. Otherwise it returns nil.
func (c *Decider) shardsInstead(ctx context.Context, pin api.Pin) agreement.Command {
	set, err := claims.Load(c.deps.State, pin.Cid, pin)
	wanted := set.Wanted().InShards
	if err != nil || wanted.Form == "" || pin.Sharding != nil || pin.IsEverywhere() {
		return nil
	}
	change, _ := c.nextForm(ctx, &claimWrite{by: placer{holders: c.holderStatuses}}, set.Pin,
		transition.Wanted{Form: wanted.Form, Owner: true, ShardSize: set.ShardSize()}, transition.NoRoom)
	if change == nil {
		return nil
	}
	return state.PinCommand{Pin: set.Pin, Expect: set.Pin.Revision, At: c.deps.Wall(), Sharding: change}
}

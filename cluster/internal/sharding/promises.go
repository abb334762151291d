package sharding

import (
	"context"
	"errors"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/state"
)

// clusterFor describes the cluster for the choice of a pin's form. While the state of a peer is unknown, it counts as live.
func (l *Leader) clusterFor(pin api.Pin) (cluster promise.Cluster) {
	candidates, undecided := l.Pins.Look(nil)
	for _, c := range candidates {
		if member, _, _ := l.State.Member(c.ID); member.Draining {
			cluster.Shrinks = true
		} else if c.Live || undecided {
			cluster.Live++
		}
	}
	if target := pin.Sharding.Target(); target.State == api.ShardsSplitting && target.Shards == 0 &&
		target.Erasure.Width() > len(candidates) && l.State.Version() >= api.PromisesSince { // only a claim can bring the code back
		cluster.Shrinks = true // the conversion could not end even if every member returned
	}
	cluster.Spreads = func(code api.Erasure) bool {
		_, crowded := NewDomains(l.State, candidates, l.Defaults.SpreadBy).ofNextStripe(pin, code)
		return !crowded
	}
	return cluster
}

// needsOtherForm reports whether the claims on a sharded pin need another form than it has or is converted to, or
// may if a peer is lost.
func (l *Leader) needsOtherForm(pin api.Pin) bool {
	set, err := claims.Load(l.State, pin.Cid, pin)
	wanted, present := set.Wanted(), promise.FormOf(pin.Sharding)
	switch {
	case err != nil:
		return true
	case wanted.Form == "" || present == api.FormShards && wanted.InShards.Form == present && !wanted.Everywhere:
		return false
	}
	return wanted.Form != present || l.clusterFor(pin).Shrinks
}

// towardPromises returns the command that starts the conversion of a sharded pin to the form that its claims need.
// It returns nil if the pin has that form, or cannot be converted now.
func (l *Leader) towardPromises(ctx context.Context, set claims.Set) (agreement.Command, error) {
	pin, wanted := set.Pin, set.Wanted()
	now, present := *pin.Sharding, promise.FormOf(pin.Sharding)
	cluster := l.clusterFor(pin)
	next := wanted.On(cluster, present)
	if next.Form == "" || next.Form == present {
		return nil, nil
	}
	needed, unreadable := l.needsNext(ctx, pin)
	if needed {
		return nil, nil
	}
	if next.Form == api.FormWhole && now.State != api.ShardsBuilding {
		if cmd, err := l.toWhole(ctx, set); err == nil && (!pin.IsEverywhere() || l.holdersHaveRoom(pin, now.Bytes)) {
			return recording(set, cmd), nil
		}
		if next = wanted.InShards; next.Form == "" { // the shards stay, and must be safe enough
			next = promise.Least(present).WithCopies(wanted.Copies)
		}
		if next = next.Narrowed(cluster, present); next.Form == present {
			return nil, nil
		}
	}
	var to *api.Sharding
	switch code := next.Form.Code(); now.State {
	case api.ShardsStored:
		if to = recode(now, *newLayout(now.Target().ShardSize, code)); unreadable && to.Next == nil {
			to = Refetched(now)
		}
	case api.ShardsJoining:
		if now.Erasure != code {
			return nil, nil // see nextStep
		}
		return l.toShards(ctx, set, true, now.ShardSize, code)
	case api.ShardsSplitting: // its whole copies must not give way to a weaker code
		now.Erasure = code
		to = restarted(now)
	default: // a build goes on while it can, because whole copies of an unknown size may fit nowhere
		if now.Shards > 0 || l.hasPeersFor(ctx, pin, now.Erasure) {
			return nil, nil
		}
		if to = FromWholeCopies(now); next.Form != api.FormWhole {
			now.Erasure = code
			to = restarted(now)
		}
	}
	if next.Form.Code() == "" && !pin.IsEverywhere() {
		pin.ReplicationFactorMax = max(pin.ReplicationFactorMax, next.Copies)
	}
	return recording(set, l.withSharding(pin, to)), nil
}

// needsNext reports whether the next layout of a pin must be finished although the claims want another form, because
// the present shards are below the pin's minimum (INV-FORM). unreadable is about those shards.
func (l *Leader) needsNext(ctx context.Context, pin api.Pin) (needed, unreadable bool) {
	if pin.Sharding == nil || pin.Sharding.Next == nil {
		return false, false
	}
	next, have := pin.Sharding.Next, CopiesOf(ctx, l.Ask, pin)
	canEnd := have == 0 && next.Shards > 0 || l.hasPeersFor(ctx, pin, next.Erasure)
	if have > 0 && next.Shards == 0 && next.Problem != "" { // it may take the space that their repair needs
		canEnd = false
	}
	return have < max(1, pin.ReplicationFactorMin) && canEnd, have == 0
}

func (l *Leader) hasPeersFor(ctx context.Context, pin api.Pin, code api.Erasure) bool {
	return code == "" || !errors.Is(l.checkPeers(ctx, pin, code), api.ErrNotEnoughPeers)
}

// recording makes a change of form that the claims in set did not ask for also store the forms that they did.
func recording(set claims.Set, cmd agreement.Command) agreement.Command {
	move, ok := cmd.(state.PinCommand)
	put := set.Unrecorded()
	if !ok || len(put) == 0 {
		return cmd
	}
	return state.ClaimCommand{Cid: set.Cid.Cid, Pin: &move.Pin, Expect: move.Expect, Put: put, At: move.At, NoQuota: true, Sharding: move.Sharding}
}

package sharding

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/transition"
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
	follow := func() (agreement.Command, bool, error) {
		return l.changeForm(ctx, set, transition.Wanted{Form: next.Form, Owner: true}, transition.Claims)
	}
	if next.Form == api.FormWhole && now.State != api.ShardsBuilding {
		if cmd, waits, err := follow(); waits || err == nil && (!pin.IsEverywhere() || l.holdersHaveRoom(pin, now.Bytes)) {
			return recording(set, cmd), nil
		}
		if next = wanted.InShards; next.Form == "" { // the shards stay, and must be safe enough
			next = promise.Least(present).WithCopies(wanted.Copies)
		}
		if next = next.Narrowed(cluster, present); next.Form == present {
			return nil, nil
		}
	}
	cmd, _, err := follow()
	move, moves := cmd.(state.PinCommand)
	if !moves || now.State == api.ShardsJoining {
		return cmd, err
	}
	if next.Form.Code() == "" && !pin.IsEverywhere() {
		move.Pin.ReplicationFactorMax = max(pin.ReplicationFactorMax, next.Copies)
	}
	return recording(set, move), nil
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

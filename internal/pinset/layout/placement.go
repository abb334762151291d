package layout

import "github.com/holdfast-ipfs/holdfast/api"

// Constrained reports whether the pin has placement rules besides the cluster's defaults: its own, or those of a
// stripe, which survives the loss of a failure domain only if it is spread evenly.
func (l Layout) Constrained() bool { return l.Coded() || l.PlacedByPolicy() }

// PlacedByPolicy reports whether the pin's own rules always choose the holders to release. Those of a coded shard
// yield to repair, which must free a peer for the rest of the stripe.
func (l Layout) PlacedByPolicy() bool { return !l.Coded() && l.pin.Places() && !l.pin.IsEverywhere() }

// SettledInStripe reports whether the pin takes exactly one of its stripe's peers, so no move or repair has added one.
func (l Layout) SettledInStripe() bool { return l.Coded() && len(l.pin.Allocations) == 1 }

// FirstOfStripe is true for exactly one shard of each stripe.
func (l Layout) FirstOfStripe() bool { return l.Coded() && l.pin.Stripe.Shards[0] == l.pin.Cid }

// Keep returns next, which is the pin with other options, in this layout. Its maximum replication factor is raised
// to what the layout needs, as the state machine would do. It returns false if the layout cannot have those options.
func (l Layout) Keep(next api.Pin) (_ api.Pin, possible bool) {
	next.Sharding = l.pin.Sharding
	if floor := next.Sharding.RootHolders(); floor > 0 && !next.IsEverywhere() {
		next.ReplicationFactorMax = max(next.ReplicationFactorMax, floor)
	}
	return next, !l.HasShards() || !next.IsEverywhere() // shards on every peer would fit nowhere
}

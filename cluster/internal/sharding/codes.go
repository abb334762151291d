package sharding

import (
	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/internal/replica/factors"
)

// ownMaximum returns the maximum replication factor that a pin needs in a form, without Sharding.RootHolders.
func (l *Leader) ownMaximum(set claims.Set, form api.Form) int {
	pin := set.Pin
	own := pin.ReplicationFactorMax
	defaultMax := factors.Current(l.Factors, l.Defaults).ReplicationFactorMax
	switch {
	case pin.IsEverywhere():
	case pin.Claimed:
		options, _ := api.MergeClaims(set.Claims)
		if own = max(options.ReplicationFactorMax, pin.ReplicationFactorMin); form.Code() == "" {
			own = max(own, set.Wanted().Copies)
		}
	case own != pin.Sharding.RootHolders():
	case pin.Inherited.Replication && defaultMax >= pin.ReplicationFactorMin:
		own = min(defaultMax, own)
	}
	return own
}

// withRootHolders returns the pin of set with the holders that it needs once its Sharding is to, which has other
// RootHolders.
func (l *Leader) withRootHolders(set claims.Set, to *api.Sharding) api.Pin {
	pin, floor, own := set.Pin, to.RootHolders(), l.ownMaximum(set, promise.FormOf(to))
	if floor > 0 && !pin.Claimed && own == pin.Sharding.RootHolders() { // the earlier code has set it
		own = pin.ReplicationFactorMin
	}
	pin.ReplicationFactorMax = max(own, floor)
	candidates, _ := l.Pins.Look(nil)
	request := requestFor(pin.Cid.Cid, pin.PinOptions)
	request.Have, request.Bytes, request.Copied = pin.Allocations, 1, true
	for _, request.Levels = range []bool{true, false} { // embedded nodes first; repair adds what is still missing
		if decision, err := allocator.NewPeers(candidates, l.Defaults.SpreadBy).Place(request); err == nil {
			pin.Allocations = decision.Allocations
			break
		}
	}
	return pin
}

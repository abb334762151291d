package layout

import "github.com/holdfast-ipfs/holdfast/api"

// holding is what each holder of a pin stores.
type holding uint8

const (
	wholeCopy   holding = iota // the DAG, to the depth of the pin
	rootOfBuild                // the root block, while one holder fetches the DAG into shards
	rootOnly                   // the root block and an index of the shards
	shard                      // a shard of another pin, of which the other holders have replicas
	codedShard                 // a shard of another pin, which the rest of its stripe can rebuild
)

// Layout is the form of one pin.
type Layout struct {
	pin     api.Pin
	holding holding
}

// Of decodes a pin, or a namespace's view of one.
func Of(pin api.Pin) Layout {
	l := Layout{pin: pin}
	switch {
	case pin.Stripe != nil:
		l.holding = codedShard
	case pin.IsShard():
		l.holding = shard
	case pin.RootOnly() && pin.Sharding.Complete():
		l.holding = rootOnly
	case pin.RootOnly():
		l.holding = rootOfBuild
	}
	return l
}

// IsPart reports whether the pin is a part of another, whose options it follows. Users do not see it.
func (l Layout) IsPart() bool { return l.holding == shard || l.holding == codedShard }

// Coded reports whether the pin is one of a stripe. It has a single holder, and a new one computes it from the others.
func (l Layout) Coded() bool { return l.holding == codedShard }

// HasShards reports whether the pin has shards or is getting them, so that its durability may differ from its holdings.
func (l Layout) HasShards() bool { return l.pin.Sharding != nil }

// DependsOnShards reports whether the pin has shards, and its holders cannot be expected to have whole copies.
func (l Layout) DependsOnShards() bool {
	return l.HasShards() && l.pin.Sharding.State != api.ShardsSplitting
}

// StoresBlocks reports whether a holder stores the blocks that its report counts, and not just the root.
func (l Layout) StoresBlocks() bool { return l.holding != rootOfBuild && l.holding != rootOnly }

// ShardsHaveAll reports whether the holders have no block that the shards lack, so that none has a last copy.
func (l Layout) ShardsHaveAll() bool { return l.holding == rootOnly }

// ShardsMayHaveAll reports whether a pin that is entering or leaving shards has all of them in the pinset. Only their
// holders can confirm it: an import gives these states to shards whose blocks may have been removed.
func (l Layout) ShardsMayHaveAll() bool {
	s := l.pin.Sharding
	return s != nil && s.Shards > 0 && (s.State == api.ShardsBuilding || s.State == api.ShardsJoining)
}

// BeforeJoin returns a pin whose holders are fetching whole copies as it was before, when it had only its shards.
// It returns false for any other pin.
func (l Layout) BeforeJoin() (api.Pin, bool) {
	pin := l.pin
	if !l.HasShards() || pin.Sharding.State != api.ShardsJoining {
		return pin, false
	}
	pin.Sharding = new(*pin.Sharding)
	pin.Sharding.State = api.ShardsStored
	return pin, true
}

// Contains reports whether part is one of the current shards of the pin.
func (l Layout) Contains(part api.Pin) bool {
	return l.HasShards() && part.ShardOf == l.pin.Sharding.Layout
}

// ID identifies the current shards of the pin. It is empty if there are none.
func (l Layout) ID() string {
	if !l.HasShards() {
		return ""
	}
	return l.pin.Sharding.Layout
}

// PartOf returns the ID of the shards that the pin is one of. It is empty unless IsPart.
func (l Layout) PartOf() string { return l.pin.ShardOf }

// Stored returns the bytes that a holder stores of the size that it reports.
func (l Layout) Stored(reported uint64) uint64 {
	if !l.StoresBlocks() {
		return 0
	}
	return reported
}

// FetchSize returns the bytes that a new holder must fetch, if the pinset says so. Otherwise only the holders know.
func (l Layout) FetchSize() (bytes uint64, known bool) {
	if l.Coded() { // its only holder may be lost
		return l.pin.ShardSize, true
	}
	return 0, !l.StoresBlocks()
}

// RebuildFactor returns the bytes that a new holder reads for each that it stores, if it cannot copy from the old one.
func (l Layout) RebuildFactor() uint64 {
	if l.Coded() {
		return uint64(l.pin.Stripe.Erasure.Data())
	}
	return 1
}

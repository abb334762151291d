package api

import (
	"cmp"
)

// ShardingSince is the first command version with sharded pins.
const ShardingSince uint32 = 16

// Sizes of a shard, in bytes of blocks.
const (
	DefaultShardSize = 128 << 20
	MinShardSize     = 64 << 10
)

// ShardingState says where the content of a sharded pin is.
type ShardingState string

// The states of a sharded pin.
const (
	ShardsBuilding  ShardingState = "building"  // one holder is fetching the content into shards
	ShardsSplitting ShardingState = "splitting" // the holders keep whole copies until the shards are complete
	ShardsStored    ShardingState = "sharded"   // the shards have the content, and the holders only its root block
	ShardsJoining   ShardingState = "joining"   // the shards stay until the holders have whole copies
)

// Sharding describes a pin whose blocks are divided among shards, each with holders of its own.
type Sharding struct {
	State     ShardingState `json:"state"`
	Layout    string        `json:"layout"`            // random ID of the set of shards
	ShardSize uint64        `json:"shard_size"`        // bytes at which a shard is full
	Shards    uint64        `json:"shards,omitempty"`  // number of shards; this and the next two are 0 until all exist
	Blocks    uint64        `json:"blocks,omitempty"`  // blocks of the content
	Bytes     uint64        `json:"bytes,omitempty"`   // size of the content
	Problem   string        `json:"problem,omitempty"` // why the last attempt at splitting failed
	Base      string        `json:"base,omitempty"`    // an earlier layout with some of the blocks, which stays until all shards exist

	Erasure  Erasure `json:"erasure,omitempty"`  // the code of the stripes; absent if each shard has replicas instead
	Verified bool    `json:"verified,omitempty"` // a conversion has test-decoded the stored parity
	// Next replaces this layout when it is complete. It has another code or none, unless this one has lost shards.
	Next *NextLayout `json:"next,omitempty"`
}

// NextLayout is the layout into which a pin in the state sharded is being converted.
type NextLayout struct {
	Layout    string  `json:"layout"`
	ShardSize uint64  `json:"shard_size"`
	Erasure   Erasure `json:"erasure,omitempty"`
	Shards    uint64  `json:"shards,omitempty"`   // 0 until all exist
	Verified  bool    `json:"verified,omitempty"` // its stored parity has been test-decoded
	Problem   string  `json:"problem,omitempty"`  // why the last attempt failed
}

// Target returns the layout that the pin is to have: s, or its Next in the state splitting. s may be nil.
func (s *Sharding) Target() *Sharding {
	if s == nil || s.Next == nil {
		return s
	}
	n := s.Next
	return &Sharding{State: ShardsSplitting, Layout: n.Layout, ShardSize: n.ShardSize, Erasure: n.Erasure, Shards: n.Shards,
		Verified: n.Verified, Problem: n.Problem, Blocks: s.Blocks, Bytes: s.Bytes}
}

// RootHolders returns the lowest maximum replication factor of a pin. Only the holders of the root can find the
// stripe of a block, so one of them must outlive the failures that a stripe survives. s may be nil.
func (s *Sharding) RootHolders() int {
	if s == nil || s.Erasure == "" || s.State != ShardsBuilding && s.State != ShardsStored {
		return 0
	}
	return s.Erasure.Copies()
}

// Complete reports whether the shards have every block. s may be nil.
func (s *Sharding) Complete() bool {
	return s != nil && (s.State == ShardsStored || s.State == ShardsJoining)
}

// Request returns options that also ask for shards like s, unless they cannot be sharded. s may be nil.
func (s *Sharding) Request(options PinOptions) PinOptions {
	if s == nil || s.State == ShardsJoining || options.InShards() {
		return options
	}
	s = s.Target()
	sharded := options
	if sharded.Shard, sharded.ShardSize = true, s.ShardSize; checkShard(&sharded) != nil {
		return options
	}
	if copies := s.Erasure.Copies(); s.Erasure != "" && options.ReplicationFactorMin <= copies {
		sharded.Erasure, sharded.ReplicationFactorMax = s.Erasure, min(options.ReplicationFactorMax, copies)
	}
	return sharded
}

// IsShard reports whether p is a shard of another pin.
func (p Pin) IsShard() bool { return p.ShardOf != "" }

// RootOnly reports whether the holders of p store its root block in place of the DAG.
func (p Pin) RootOnly() bool {
	return p.Sharding != nil && p.Mode.MaxDepth() < 0 && (p.Sharding.State == ShardsBuilding || p.Sharding.State == ShardsStored)
}

// Form identifies what a holder must have to report p as pinned. It is empty for a copy of the DAG. A status
// that was reached in another form says nothing about this one.
func (p Pin) Form() string {
	switch {
	case !p.RootOnly():
		return ""
	case p.Sharding.State == ShardsBuilding:
		return string(ShardsBuilding)
	}
	return p.Sharding.Layout
}

// Stored returns the pin of the blocks that a holder of p stores: p itself, or a direct pin if it is RootOnly.
func (p Pin) Stored() Pin {
	if p.RootOnly() {
		p.Mode, p.MaxDepth, p.MaxSize, p.PinUpdate = ModeDirect, 0, 0, Cid{}
	}
	return p
}

// ShardStatus summarizes the shards of a pin at one moment.
type ShardStatus struct {
	Sharding
	Found uint64 `json:"found"` // shards in the pinset
	// Survives is how many more peers can fail, whichever they are, without making a block unreadable. It is
	// -1 if the cluster has no complete copy of some block.
	Survives    int    `json:"survives"`
	Degraded    uint64 `json:"degraded"`        // readable shards with fewer complete copies than their minimum, or missing but decodable
	Unavailable uint64 `json:"unavailable"`     // shards without a complete copy on a peer that answers, which cannot be decoded either
	Worst       []Cid  `json:"worst,omitempty"` // some of the unavailable shards, or else of the degraded ones
	Peers       int    `json:"peers"`           // peers that hold shards

	Stripes   uint64 `json:"stripes,omitempty"`    // stripes in the pinset, if the pin is erasure-coded
	NextFound uint64 `json:"next_found,omitempty"` // shards of the next layout in the pinset
}

// ShardLimit returns the size at which the shards that o asks for are full.
func (o *PinOptions) ShardLimit() uint64 { return cmp.Or(o.ShardSize, DefaultShardSize) }

func checkShard(o *PinOptions) error {
	switch {
	case !o.InShards():
		return nil
	case o.Mode.MaxDepth() >= 0:
		return Errorf(CodeInvalid, "only a recursive pin can be sharded; omit shard and erasure, or mode and max-depth")
	case o.ReplicationFactorMin == Everywhere || o.ReplicationFactorMax == Everywhere:
		return Errorf(CodeInvalid, "a pin on every peer cannot be sharded; give a number of replicas, such as replication 2")
	case len(o.UserAllocations) > 0:
		return Errorf(CodeInvalid, "each shard gets its own holders, so they cannot be named; select peers with require or avoid")
	case o.ShardLimit() < MinShardSize:
		return Errorf(CodeInvalid, "shard-size is %d bytes, but must be at least %s; give a unit, such as 100MiB", o.ShardSize, Bytes(MinShardSize))
	}
	return nil
}

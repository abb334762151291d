// Package sharding is the leader's side of sharded pins: it places and pins shards, changes the form of a pin
// once the new one is complete, and removes the shards that nothing needs. See
// docs/internals/decisions/sharding.md.
package sharding

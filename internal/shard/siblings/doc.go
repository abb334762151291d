// Package siblings answers questions about the other shards in the stripe of an erasure-coded shard.
package siblings

// Package stripe is the stored format of erasure-coded shards: the head that identifies each shard, and the
// parity. See docs/reference/shard-format.md.
package stripe

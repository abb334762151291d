// Package manifest encodes the root block of a shard. docs/reference/shard-format.md specifies it.
//
// A manifest links each block by a raw CID with the block's multihash. Stores are keyed by multihash and raw
// blocks have no links, so a recursive pin of the manifest keeps exactly those blocks.
package manifest

// Package holder adapts an IPFS node for the pin tracker, so that the holder of a sharded pin stores only
// its root block and the index of its shards, and the holder of an erasure-coded shard rebuilds it.
// Other pins pass through unchanged.
package holder

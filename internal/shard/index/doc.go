// Package index tells a holder of a sharded pin which shards have a block. The index is derived from the
// manifests, so it is discarded after any failure of its database, and when the peer has the root of no sharded pin.
package index

// Package consensus replicates an ordered log of opaque commands with hashicorp/raft and applies
// them to a Machine.
//
// It batches proposals, provides linearizable reads, stores snapshots as checkpoints, and works
// around known bugs in the Raft library. It knows nothing about pins. See DESIGN.md.
package consensus

// Package snapshots implements a raft.SnapshotStore whose snapshots are checkpoint directories of
// the state machine, and the stream format that transfers them between peers.
package snapshots

// Package state implements the replicated state machine: the pinset, the cluster members and the
// join tokens, stored in a Pebble database.
//
// Package consensus passes committed log entries to Pinset.Apply. Apply is deterministic, so peers
// that applied the same entries hold the same state. DESIGN.md describes the storage format.
package state

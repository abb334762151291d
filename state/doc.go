// Package state implements the replicated state machine, stored in a Pebble database: the pinset,
// the cluster members, join tokens, namespaces, API tokens and the audit log.
//
// A claim is one namespace's request to keep a CID; the CID's pin is derived from all claims on it.
// A plain pin has no claim records and belongs to the default namespace.
//
// Package consensus passes committed log entries to Pinset.Apply. Apply is deterministic, so peers
// that applied the same entries hold the same state. DESIGN.md describes the storage format.
package state

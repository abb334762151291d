// Package asking is the cluster's read path. It serves pinset queries, pin statuses gathered from
// the peers, searches, storage usage and unpin previews. It also relays recover and scrub requests
// to the peers. Any peer can answer; nothing here writes to the Raft log.
package asking

// Package agreement connects the cluster's use cases to Raft. It forwards requests to the leader
// with retries, proposes commands, provides read barriers and read-your-writes, and negotiates the
// command version during rolling upgrades.
package agreement

// Package traffic counts the bytes that each namespace is served, for billing. On every peer, a Counter counts
// responses in memory, and an Outbox keeps the counts on disk. On the leader, a Collector adds those of all
// peers exactly once to a record for each namespace and month. See docs/internals/decisions/traffic.md.
package traffic

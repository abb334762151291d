// Package repair keeps every pin at its replication factors. It replaces the replicas of lost peers
// and those that failed a storage proof, tops up under-replicated pins, trims over-replicated ones,
// and raises alerts for pins that it cannot repair. See docs/internals/decisions/repair.md.
package repair

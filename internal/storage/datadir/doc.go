// Package datadir is a peer's folder as it is before the peer runs: its key, its
// cluster, and the lock that keeps others out.
package datadir

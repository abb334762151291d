// Package workers lists the background workers of a cluster's peers. It asks each peer directly, even
// one that counts as down, so it needs no leader and can show why a peer does not report.
package workers

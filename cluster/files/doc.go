// Package files replicates a peer's MFS (the tree behind 'ipfs files') by keeping its current root
// pinned in the cluster and unpinning older roots once that is safe.
package files

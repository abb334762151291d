//go:build race

package node

// parallelTests is 1 under the race detector. Kubo sets package variables of boxo, always to the same
// values, whenever it builds a node, and the nodes of other tests read them.
const parallelTests = "1"

//go:build !race

package node

const parallelTests = "12"

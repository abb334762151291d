// Package denyrules stores the cluster's deny rules, one cluster-wide record for each multihash.
// Package denylist applies them to reads, and the leader to new pins.
package denyrules

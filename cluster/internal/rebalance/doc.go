// Package rebalance evens out disk usage by moving pins from overfull peers to emptier ones,
// on request or above a threshold. See docs/internals/decisions/rebalance.md.
package rebalance

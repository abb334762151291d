// Package mover schedules the replica moves of repair, drain, rebalance and policy changes on the
// leader. All sources share one rate limit, and the pins with the fewest live copies go first.
package mover

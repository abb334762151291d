// Package fake implements contract.Node in memory for simulations. It is deterministic, uses no
// real network or disk, and supports fault injection.
package fake

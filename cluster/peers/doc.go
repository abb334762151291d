// Package peers is one peer's view of the other members: their state, reachability, maintenance,
// clocks and failed storage proofs. The other packages under cluster share it.
package peers

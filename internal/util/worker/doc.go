// Package worker runs a peer's background workers and records the outcome of their rounds.
//
// A [Group] starts the peer's components and workers in order and stops them in reverse order. A
// component starts workers of its own with [Run]. Both list their workers in the [Registry], which
// the context carries, so a component needs no reference to it and also runs without one.
package worker

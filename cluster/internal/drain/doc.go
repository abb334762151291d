// Package drain moves all pins off a peer so that it can be removed without losing a copy.
// An "everywhere pin" is one that is pinned on every peer and so has no allocations to move.
// See docs/internals/decisions/repair.md.
package drain

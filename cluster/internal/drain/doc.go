// Package drain moves all pins off a peer so that it can be removed without losing a copy.
// See docs/internals/decisions/repair.md.
package drain

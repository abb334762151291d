// Package share divides a peer's resources among namespaces, so that none can use up what the others
// need. See docs/internals/decisions/shares.md.
package share

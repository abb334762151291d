// Package held finds the claims that the cluster keeps for its own reasons, and that must therefore not block a
// customer's next write. See docs/internals/decisions/namespaces.md.
package held

// Package allowance exempts from a namespace's max-bytes the versions that only the cluster holds on to, and bounds
// their total size by that same figure. See docs/internals/decisions/namespaces.md.
package allowance

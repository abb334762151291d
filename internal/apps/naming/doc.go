// Package naming implements the IPNS names that the cluster owns. Each is one replicated record, whose secret is
// the key. Any peer signs what that record says; the leader changes it, renews it and pins its targets. See
// docs/internals/decisions/names.md.
package naming

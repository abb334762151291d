// Package tenancy is the cluster as one caller sees it. The HTTP APIs call its Service, which
// confines reads to the caller's namespace and manages namespaces and API tokens. A claim is one
// namespace's request to keep a CID. The peer's own components use the cluster directly. See
// docs/internals/decisions/namespaces.md.
package tenancy

// Package tenancy is the cluster as one caller sees it. The HTTP APIs call its Service, which confines
// reads to the caller's namespace and manages namespaces and API tokens. The peer's own components
// use the cluster directly. See docs/internals/decisions/namespaces.md.
package tenancy

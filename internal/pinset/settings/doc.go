// Package settings stores the cluster-wide settings and the origins of namespaces as records, and combines
// them with a peer's own settings. See docs/internals/decisions/settings.md.
package settings

// Package promise derives the form and the replication of a pin from the claims on it, so that each claim gets at
// least what it would get alone. All functions are pure. See docs/internals/decisions/namespaces.md.
package promise

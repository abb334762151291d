// Package trash converts claims to and from the form that they have in the trash. There a claim belongs to a
// hidden namespace, was created at its unpin, and expires when it leaves the trash. Listings, expiry, repair
// and GC therefore treat it like any other claim. See docs/internals/decisions/namespaces.md.
package trash

// Package orbitdb pins OrbitDB databases. OrbitDB's blocks name each other in strings, which a
// recursive pin does not follow, so this package verifies a log and pins an index with IPLD links to
// all its blocks.
//
// An index depends only on the entries in it, and entries are never removed. A database is the union
// of the indexes that its namespace pins under its address. An update pins a larger index, and then
// replaces only those indexes that the new one contains, so concurrent updates need no lock and no
// state besides the pins. See docs/guides/orbitdb.md.
package orbitdb

// Package salvage reads what is left in the files of a corrupt Pebble database, without its manifest
// and, if necessary, without a file's footer or index. Pebble's own readers stop at the first error.
// It handles what a datastore writes: sets and deletions of single keys.
package salvage

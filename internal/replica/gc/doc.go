// Package gc decides what a peer's garbage collection must keep. Roots lists the GC roots, Guard
// protects unpinned content that an incomplete pin may link to, and Coordinator connects both to
// the node and the tracker. See docs/internals/decisions/garbage-collection.md.
package gc

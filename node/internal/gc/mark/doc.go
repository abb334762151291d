// Package mark implements the mark phase of GC: it finds the blocks reachable from the GC roots.
package mark

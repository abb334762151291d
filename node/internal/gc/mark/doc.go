// Package mark implements the mark phase of GC: it finds the blocks reachable from the GC roots. Marks beyond
// a memory limit go to sorted files, from which an interrupted marking resumes.
package mark

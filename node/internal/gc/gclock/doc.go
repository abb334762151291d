// Package gclock coordinates writers with garbage collection. Lock excludes writers while GC
// removes blocks, and RecentWrites protects the blocks of running adds without blocking GC.
package gclock

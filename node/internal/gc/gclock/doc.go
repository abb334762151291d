// Package gclock excludes writers while garbage collection removes blocks.
package gclock

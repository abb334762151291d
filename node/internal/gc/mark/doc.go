// Package mark finds what a collection of garbage must keep.
package mark

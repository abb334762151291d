// Package collecting coordinates garbage collection (GC) so that one peer runs it at a time.
package collecting

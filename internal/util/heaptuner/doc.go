// Package heaptuner paces Go's garbage collector by bytes allocated instead of by a percentage of the heap.
package heaptuner

//go:build !cgo || race

package daemon

// pebbleUsesHeap reports whether Pebble may allocate its memtables and cache in the Go heap.
const pebbleUsesHeap = true

// Package heaptuner paces the garbage collector by bytes.
package heaptuner

package gateway

import "runtime"

// growStack grows the goroutine's stack to what a read of the block database needs. boxo starts a goroutine for each
// request, and growing a stack costs time for each frame on it: deep in the read, a tenth of a small response.
//
//go:noinline
func growStack() {
	var frame [16 << 10]byte
	runtime.KeepAlive(&frame)
}

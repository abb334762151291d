package scratch

// keepFree returns 0. Only the client is built for Windows, and it has no reserve.
func keepFree(uint64) uint64 { return 0 }

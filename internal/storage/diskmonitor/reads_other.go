//go:build !linux

package diskmonitor

func bytesRead() uint64 { return 0 }

package diskmonitor

import "syscall"

// bytesRead returns how much this process has read from block devices.
func bytesRead() uint64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return uint64(usage.Inblock) * 512
}

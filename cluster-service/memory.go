package main

import (
	"io/fs"
	"log/slog"
	"path"
	"runtime/debug"
	"strconv"
	"strings"

	"github.com/holdfast-ipfs/holdfast/internal/util/heaptuner"
)

// limitMemory sets Go's memory limit to 90% of the cgroup's, unless GOMEMLIMIT is set. The rest is
// for memory that the runtime does not count.
func (e environment) limitMemory(root fs.FS, logger *slog.Logger) {
	if _, given := e.lookup("GOMEMLIMIT"); given {
		return
	}
	limit, ok := cgroupMemory(root)
	if !ok {
		return
	}
	debug.SetMemoryLimit(limit / 10 * 9)
	logger.Info("limiting memory to the cgroup limit", "bytes", limit)
}

// tuneGC paces Go's garbage collector for a process with the given number of peers, unless GOGC is set.
func (e environment) tuneGC(peers int) (stop func()) {
	if _, given := e.lookup("GOGC"); given {
		return func() {}
	}
	return heaptuner.Start(uint64(peers) * heaptuner.PeerHeadroom)
}

// cgroupMemory returns the memory limit of this process in bytes, and whether there is one. It
// checks the process's own cgroup (systemd), then the root cgroup (containers).
func cgroupMemory(root fs.FS) (int64, bool) {
	for _, file := range []string{
		path.Join("sys/fs/cgroup", ownCgroup(root), "memory.max"), // cgroup version 2
		"sys/fs/cgroup/memory.max",
		"sys/fs/cgroup/memory/memory.limit_in_bytes", // cgroup version 1; no limit is a number close to 2^63
	} {
		data, err := fs.ReadFile(root, file)
		if err != nil {
			continue
		}
		limit, err := strconv.ParseInt(strings.TrimSpace(string(data)), 10, 64)
		if err == nil && limit > 0 && limit < 1<<60 {
			return limit, true
		}
	}
	return 0, false
}

// ownCgroup returns the cgroup v2 path of this process.
func ownCgroup(root fs.FS) string {
	data, err := fs.ReadFile(root, "proc/self/cgroup")
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(data)) {
		if dataDir, ok := strings.CutPrefix(strings.TrimSpace(line), "0::"); ok {
			return dataDir
		}
	}
	return ""
}

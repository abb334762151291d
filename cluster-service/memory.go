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

// cgroupMemory returns the memory limit of this process in bytes, and whether there is one. That is the
// lowest limit from its own cgroup (systemd) up to the root cgroup (containers).
func cgroupMemory(root fs.FS) (lowest int64, found bool) {
	for _, version := range []struct{ controller, file string }{
		{"", "memory.max"},                  // version 2
		{"memory", "memory.limit_in_bytes"}, // version 1; no limit is a number close to 2^63
	} {
		for group, below := path.Join("/", ownCgroup(root, version.controller)), ""; group != below; group, below = path.Dir(group), group {
			data, _ := fs.ReadFile(root, path.Join("sys/fs/cgroup", version.controller, group, version.file)) // a missing file is no limit
			limit, err := strconv.ParseInt(strings.TrimSpace(string(data)), 10, 64)
			if err == nil && limit > 0 && limit < 1<<60 && (!found || limit < lowest) {
				lowest, found = limit, true
			}
		}
	}
	return lowest, found
}

// ownCgroup returns the cgroup of this process for a controller of version 1, or with "" that of version 2.
func ownCgroup(root fs.FS, controller string) string {
	data, err := fs.ReadFile(root, "proc/self/cgroup")
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(data)) {
		if fields := strings.SplitN(strings.TrimSpace(line), ":", 3); len(fields) == 3 && fields[1] == controller {
			return fields[2]
		}
	}
	return ""
}

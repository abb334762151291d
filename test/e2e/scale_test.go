//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

// paired runs a benchmark with the last release, if RELEASE is set, and then with this tree.
// program is the argument for newClusterOf.
func paired(b *testing.B, run func(b *testing.B, program string)) {
	b.Run("release", func(b *testing.B) { run(b, releaseProgram(b)) })
	b.Run("tree", func(b *testing.B) { run(b, "") })
}

// procField returns the number at an index among the fields that follow a marker in a file of
// Linux's /proc. It skips the test on other systems.
func procField(t testing.TB, path, marker string, index int) int64 {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Skip("resource use is read from /proc:", err)
	}
	_, rest, _ := strings.Cut(string(text), marker)
	fields := strings.Fields(rest)
	if index >= len(fields) {
		t.Fatalf("%s has no field %d after %q", path, index, marker)
	}
	n, err := strconv.ParseInt(fields[index], 10, 64)
	if err != nil {
		t.Fatal(path, err)
	}
	return n
}

// cpuTime returns the user and system time that the running process has used.
func (p *testPeer) cpuTime() time.Duration {
	const utime, stime, tick = 11, 12, 10 * time.Millisecond
	path := fmt.Sprintf("/proc/%d/stat", p.cmd.Process.Pid)
	return time.Duration(procField(p.t, path, ") ", utime)+procField(p.t, path, ") ", stime)) * tick
}

// cpuTime returns the sum for the running peers.
func (c *testCluster) cpuTime() (all time.Duration) {
	for _, p := range c.alive() {
		all += p.cpuTime()
	}
	return all
}

// rss returns the resident memory of the running process in bytes.
func (p *testPeer) rss() int64 {
	return procField(p.t, fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid), "VmRSS:", 0) << 10
}

// loopbackBytes returns the bytes sent over loopback by all processes of this network namespace.
func loopbackBytes(t testing.TB) int64 {
	return procField(t, "/proc/net/dev", " lo:", 0)
}

// term returns the leader's Raft term.
func (c *testCluster) term() (term uint64) {
	c.t.Helper()
	eventually(c.t, startTime, "the term", func(ctx context.Context) error {
		id, err := c.leader().rest.ID(ctx)
		term = id.Term
		return err
	})
	return term
}

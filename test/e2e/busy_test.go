//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
)

// TestBusyPeers keeps three peers and every core fully loaded for $BUSY (default three seconds), and
// logs the number of leader changes and terms. It does not check them, because they depend on the
// machine; on a fast enough one they are 0.
func TestBusyPeers(t *testing.T) {
	length := busyLength(t, 3*time.Second)
	c := newCluster(t, 3, nil)
	c.leader()
	terms, changes := c.elections()
	ctx, cancel := context.WithTimeout(t.Context(), length)
	defer cancel()
	var load sync.WaitGroup
	for range runtime.NumCPU() {
		load.Go(func() {
			for ctx.Err() == nil { // keeps a core busy
			}
		})
	}
	for i, p := range c.peers {
		load.Go(func() { p.bench(ctx, "pins", "--clients", "64", "--count", "4000") })
		if i < 2 {
			load.Go(func() { p.bench(ctx, "bulk", "--count", "20000") })
		}
	}
	load.Wait()
	c.waitHealthy()
	termsAfter, changesAfter := c.elections()
	t.Logf("%s of full load: %d new terms, %d times that a peer found a leader anew", length, termsAfter-terms, changesAfter-changes)
	c.samePinset(time.Minute)
	c.noPanic()
}

// busyLength returns the duration in $BUSY, if that is set.
func busyLength(t testing.TB, fallback time.Duration) time.Duration {
	t.Helper()
	length, err := time.ParseDuration(cmp.Or(os.Getenv("BUSY"), fallback.String()))
	if err != nil {
		t.Fatalf("BUSY: %v", err)
	}
	return length
}

// elections returns the latest term and the leader changes summed over all peers.
func (c *testCluster) elections() (term, changes uint64) {
	c.t.Helper()
	for _, p := range c.peers {
		eventually(c.t, time.Minute, p.name+" says who it is", func(ctx context.Context) error {
			id, err := p.rest.ID(ctx)
			if err == nil {
				term = max(term, id.Term)
				changes += id.LeaderChanges
			}
			return err
		})
	}
	return term, changes
}

// bench runs a benchmark against the peer repeatedly until ctx ends.
func (p *testPeer) bench(ctx context.Context, args ...string) {
	for ctx.Err() == nil {
		cmd := exec.CommandContext(ctx, ctlBin, append([]string{"--host", loopback(p.ports.rest), "bench"}, args...)...)
		cmd.Env = p.environment()
		out, err := cmd.CombinedOutput()
		if err != nil && ctx.Err() == nil {
			p.t.Logf("%s: bench %s: %v\n%s", p.name, strings.Join(args, " "), err, out)
			return
		}
		if err == nil {
			p.t.Logf("%s: %s", p.name, strings.TrimSpace(string(out)))
		}
	}
}

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/ring"
)

// BenchmarkIdle measures a cluster that has no pins and no clients: the cores that all peers and
// the leader use, the traffic and the TCP connections between the peers, and the memory per peer.
// Traffic and connections are those of the whole network namespace, so run it in one of its own.
// From 40 peers on it first waits a minute, until the connections of the joins are closed.
func BenchmarkIdle(b *testing.B) {
	for _, n := range []int{3, 10, 40, 100} {
		b.Run(fmt.Sprint("peers=", n), func(b *testing.B) {
			paired(b, func(b *testing.B, program string) {
				c := newLargeCluster(b, program, n)
				settle := 5 * time.Second
				if n >= 40 {
					settle += ring.IdleTimeout
				}
				leader := c.leader()
				pause(b.Context(), settle)
				c.measureIdle(b, leader, 10*time.Second)
			})
		})
	}
}

func (c *testCluster) measureIdle(b *testing.B, leader *testPeer, period time.Duration) {
	all, leaders, bytes, began := c.cpuTime(), leader.cpuTime(), loopbackBytes(b), time.Now()
	pause(b.Context(), period)
	seconds := time.Since(began).Seconds()
	b.ReportMetric((c.cpuTime()-all).Seconds()/seconds, "cores")
	b.ReportMetric((leader.cpuTime()-leaders).Seconds()/seconds, "leader-cores")
	b.ReportMetric(float64(loopbackBytes(b)-bytes)/1000/seconds, "kB/s")
	b.ReportMetric(float64(c.connections()), "connections")
	rss := int64(0)
	for _, p := range c.peers {
		rss += p.rss()
	}
	b.ReportMetric(float64(rss>>20)/float64(len(c.peers)), "MiB/peer")
	b.ReportMetric(0, "ns/op")
}

// connections counts the established TCP connections of the cluster swarm and the IPFS swarm.
func (c *testCluster) connections() int {
	table, err := os.ReadFile("/proc/net/tcp")
	if err != nil {
		c.t.Skip("connections are read from /proc:", err)
	}
	swarms := map[string]bool{}
	for _, p := range c.peers {
		swarms[fmt.Sprintf("%04X", p.ports.cluster)], swarms[fmt.Sprintf("%04X", p.ports.swarm)] = true, true
	}
	inSwarm := func(address string) bool { _, port, _ := strings.Cut(address, ":"); return swarms[port] }
	const local, remote, state, established = 1, 2, 3, "01"
	ends := 0
	for line := range strings.Lines(string(table)) {
		if f := strings.Fields(line); len(f) > state && f[state] == established && (inSwarm(f[local]) || inSwarm(f[remote])) {
			ends++
		}
	}
	return ends / 2
}

// newLargeCluster is newClusterOf, except that only the first peer lists the members. If all did,
// each would connect to every other, and the answers would grow with the cube of their number.
// The timeouts are longer, because so many processes on one machine wait for the CPU for seconds.
func newLargeCluster(t testing.TB, program string, n int) *testCluster {
	t.Helper()
	settings := map[string]string{"CLUSTER_REPAIR_BELOW_MIN_GRACE": "30s", "CLUSTER_REPAIR_PINS_PER_SECOND": "500"}
	if n > 10 {
		settings["CLUSTER_RAFT_HEARTBEAT_TIMEOUT"] = "3s"
	}
	c := newClusterOf(t, program, 1, settings)
	for k := 1; k < n; k++ {
		c.join(fmt.Sprint("peer", k), settings)
	}
	for _, p := range c.peers[1:] {
		p.waitReady(startTime)
	}
	eventually(t, startTime, "the cluster is whole", func(ctx context.Context) error {
		up, voting := 0, 0
		for id, err := range c.peers[0].rest.Peers(ctx) {
			if err != nil {
				return err
			}
			if id.State == api.PeerUp && id.Error == "" {
				up++
			}
			if id.Role != "learner" {
				voting++
			}
		}
		if up < n || voting < votersAmong(n) {
			pause(ctx, time.Second) // the list is expensive
			return fmt.Errorf("%d of %d peers are up, and %d vote", up, n, voting)
		}
		return nil
	})
	return c
}

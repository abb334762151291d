//go:build e2e

package e2e

import (
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

var (
	linkCongestion = flag.String("link-congestion", "", "TCP congestion control in BenchmarkSlowLinks, such as cubic or bbr")
	linkDelay      = flag.Duration("link-delay", 40*time.Millisecond, "delay in each direction between the zones of BenchmarkSlowLinks")
	linkHeartbeat  = flag.String("link-heartbeat", "1s", "raft.heartbeat_timeout in BenchmarkSlowLinks")
	linkPhase      = flag.Duration("link-phase", 20*time.Second, "approximate length of each transfer of BenchmarkSlowLinks")
	linkQuiet      = flag.Duration("link-quiet", 0, "how long BenchmarkSlowLinks continues with a pin every second")
)

// BenchmarkSlowLinks runs three peers in three zones whose links carry 100 Mbit/s and lose 1% of
// the packets. It reports the round trips of a pin at the leader, the rates of an add and of a repair as shares of one TCP
// stream's, and the elections during all that.
func BenchmarkSlowLinks(b *testing.B) {
	paired(b, func(b *testing.B, program string) {
		zones := newZones(b, 3, link{delay: *linkDelay, loss: 0.01, rate: 100e6 / 8, congestion: *linkCongestion})
		c := newZonedCluster(b, program, zones, map[string]string{"CLUSTER_RAFT_HEARTBEAT_TIMEOUT": *linkHeartbeat})
		tcp := zones[0].tcpRate(zones[1], *linkPhase)
		size := int64(tcp * linkPhase.Seconds())
		before := c.term()
		b.ReportMetric(tcp/1e3, "tcp-kB/s")
		b.ReportMetric(float64(medianPinTime(c.leader(), 51, 0))/float64(2**linkDelay), "pin-round-trips")
		b.ReportMetric(addRate(c, size)/tcp, "add/tcp")
		b.ReportMetric(repairRate(c, size)/tcp, "repair/tcp")

		if pins := int(linkQuiet.Seconds()); pins > 0 {
			medianPinTime(c.leader(), pins, time.Second)
		}
		b.ReportMetric(float64(c.term()-before), "elections")
		b.ReportMetric(0, "ns/op")
	})
}

// medianPinTime pins the empty block under n names in turn.
func medianPinTime(p *testPeer, n int, between time.Duration) time.Duration {
	p.t.Helper()
	empty, err := api.DecodeCid("bafkqaaa")
	if err != nil {
		p.t.Fatal(err)
	}
	times := make([]time.Duration, n)
	for i := range times {
		begun := time.Now()
		if _, err := p.rest.Pin(p.t.Context(), empty, api.PinOptions{Name: fmt.Sprint(i)}); err != nil {
			p.t.Log(err) // during an election, which is counted
		}
		times[i] = time.Since(begun)
		pause(p.t.Context(), between-times[i])
	}
	slices.Sort(times)
	return times[n/2]
}

// addRandom adds size bytes that depend on the seed.
func (p *testPeer) addRandom(seed byte, size int64, params api.AddParams) api.Cid {
	p.t.Helper()
	root, err := p.addFrom(p.t.Context(), io.LimitReader(rand.NewChaCha8([32]byte{seed}), size), params)
	if err != nil {
		p.t.Fatal(err)
	}
	return root
}

// addRate adds content at the leader and returns the bytes per second until every peer has it.
func addRate(c *testCluster, size int64) float64 {
	params := api.NewAddParams()
	params.ReplicationFactorMin, params.ReplicationFactorMax = len(c.peers), len(c.peers)
	leader, begun := c.leader(), time.Now()
	root := leader.addRandom(1, size, params)
	for _, p := range c.peers {
		waitStatus(c.t, p, root, api.StatusPinned)
	}
	return float64(size) / time.Since(begun).Seconds()
}

// repairRate returns the bytes per second at which a second peer copies a pin from the leader.
func repairRate(c *testCluster, size int64) float64 {
	params := api.NewAddParams()
	params.Local, params.ReplicationFactorMin, params.ReplicationFactorMax = true, 1, 1
	leader := c.leader()
	root, begun := leader.addRandom(2, size, params), time.Now()
	pin, err := leader.rest.Pin(c.t.Context(), root, api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2})
	if err != nil {
		c.t.Fatal(err)
	}
	for _, p := range c.peers {
		if slices.Contains(pin.Pin.Allocations, p.id) {
			waitStatus(c.t, p, root, api.StatusPinned)
		}
	}
	return float64(size) / time.Since(begun).Seconds()
}

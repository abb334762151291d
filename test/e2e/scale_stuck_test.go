//go:build e2e

package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// BenchmarkStuckPinCalls counts the status calls between three peers in the 15 s after a tenant has pinned
// content that nobody has.
func BenchmarkStuckPinCalls(b *testing.B) {
	withStuckPins(b, func(b *testing.B, c *testCluster, pin func(count int)) {
		leader := []*testPeer{c.leader()}
		pause(b.Context(), 5*time.Second) // until the calls of the start are over
		all, leaders := statusCalls(c.peers), statusCalls(leader)
		pin(1)
		pause(b.Context(), 15*time.Second)
		b.ReportMetric(statusCalls(c.peers)-all, "calls")
		b.ReportMetric(statusCalls(leader)-leaders, "leader-calls")
	})
}

// BenchmarkStuckPinsCPU measures the share of a core that 100,000 such pins cost each of their three holders.
// It begins after a minute, when they count as stuck. The figures are those of the peer with the highest use,
// and of the peer with the highest increase over the idle cluster.
func BenchmarkStuckPinsCPU(b *testing.B) {
	withStuckPins(b, func(b *testing.B, c *testCluster, pin func(count int)) {
		pause(b.Context(), 5*time.Second)
		term, idle := c.term(), c.corePercents(15*time.Second)
		pin(100_000)
		pause(b.Context(), time.Minute)
		used, added := c.corePercents(time.Minute), 0.0
		for i := range used {
			added = max(added, used[i]-idle[i])
		}
		b.ReportMetric(slices.Max(idle), "idle-%core")
		b.ReportMetric(slices.Max(used), "total-%core")
		b.ReportMetric(added, "added-%core")
		b.ReportMetric(float64(c.leader().rss()>>20), "leader-MiB")
		b.ReportMetric(float64(c.term()-term), "elections") // any makes the figures too high
	})
}

// corePercents returns the percentage of a core that each peer uses during the next period.
func (c *testCluster) corePercents(period time.Duration) (percents []float64) {
	before, began := make([]time.Duration, len(c.peers)), time.Now()
	for i, p := range c.peers {
		before[i] = p.cpuTime()
	}
	pause(c.t.Context(), period)
	for i, p := range c.peers {
		percents = append(percents, 100*(p.cpuTime()-before[i]).Seconds()/time.Since(began).Seconds())
	}
	return percents
}

// withStuckPins runs a benchmark on three peers of the first release with tenants, and then of this tree.
// pin makes unfetchable pins of a tenant on all three.
func withStuckPins(b *testing.B, measure func(b *testing.B, c *testCluster, pin func(count int))) {
	run := func(b *testing.B, program string) {
		c := newClusterOf(b, program, 3, nil)
		rest := c.leader().rest
		if _, err := rest.CreateNamespace(b.Context(), "tenant", api.NamespaceChange{}); err != nil {
			b.Fatal(err)
		}
		measure(b, c, func(count int) {
			options := api.PinOptions{ReplicationFactorMin: 3, ReplicationFactorMax: 3}
			lines := func(yield func(api.BulkLine) bool) {
				for i := 1; i <= count && yield(api.BulkLine{Line: i, Cid: rawCid(b, 5, uint64(i)), Options: options}); i++ {
				}
			}
			for result, err := range rest.In("tenant").Bulk(b.Context(), lines, "") {
				if err != nil || result.Err != nil {
					b.Fatal(err, result.Err)
				}
			}
		})
		b.ReportMetric(0, "ns/op")
	}
	paired(b, run)
}

// statusCalls returns how often some peers have asked others for the status of pins.
func statusCalls(peers []*testPeer) (calls float64) {
	for _, p := range peers {
		metrics, err := p.metrics(p.t.Context())
		if err != nil {
			p.t.Fatal(err)
		}
		for name, value := range metrics {
			if strings.HasPrefix(name, "holdfast_rpc_client_requests_total{") && strings.Contains(name, ".Status") {
				calls += value
			}
		}
	}
	return calls
}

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
// It begins after a minute, when they count as stuck.
func BenchmarkStuckPinsCPU(b *testing.B) {
	withStuckPins(b, func(b *testing.B, c *testCluster, pin func(count int)) {
		pin(100_000)
		pause(b.Context(), time.Minute)
		used, term, began := make([]time.Duration, len(c.peers)), c.term(), time.Now()
		for i, p := range c.peers {
			used[i] = -p.cpuTime()
		}
		pause(b.Context(), time.Minute)
		for i, p := range c.peers {
			used[i] += p.cpuTime()
		}
		b.ReportMetric(100*slices.Max(used).Seconds()/time.Since(began).Seconds(), "max-%core")
		b.ReportMetric(100*slices.Min(used).Seconds()/time.Since(began).Seconds(), "min-%core")
		b.ReportMetric(float64(c.leader().rss()>>20), "leader-MiB")
		b.ReportMetric(float64(c.term()-term), "elections")
	})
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
	b.Run(claimsRelease, func(b *testing.B) { run(b, releaseProgram(b, claimsRelease, "cluster-service")) })
	b.Run("tree", func(b *testing.B) { run(b, "") })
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

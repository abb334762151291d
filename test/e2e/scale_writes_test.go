//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// writeTime is how long BenchmarkSinglePins writes.
const writeTime = 5 * time.Second

// BenchmarkSinglePins measures the pins that the leader accepts from 64 clients, each of which sends
// one at a time, and the CPU time and traffic that a pin costs. No node has the content, as in
// 'cluster-ctl bench pins'. Traffic is that of the whole network namespace, and includes the clients'.
func BenchmarkSinglePins(b *testing.B) {
	for _, n := range []int{3, 10, 40} {
		b.Run(fmt.Sprint("peers=", n), func(b *testing.B) {
			paired(b, func(b *testing.B, program string) {
				c := newLargeCluster(b, program, n, nil)
				pause(b.Context(), 2*time.Second) // for the last promotion
				c.measureWrites(b, c.leader())
			})
		})
	}
}

func (c *testCluster) measureWrites(b *testing.B, leader *testPeer) {
	var next, accepted atomic.Uint64
	var clients sync.WaitGroup
	term := c.term()
	all, leaders, bytes, began := c.cpuTime(), leader.cpuTime(), loopbackBytes(b), time.Now()
	for range 64 {
		clients.Go(func() {
			for time.Since(began) < writeTime {
				if _, err := leader.rest.Pin(b.Context(), rawCid(b, 3, next.Add(1)), api.PinOptions{}); err == nil {
					accepted.Add(1)
				}
			}
		})
	}
	clients.Wait()
	pins := float64(accepted.Load())
	b.ReportMetric(pins/time.Since(began).Seconds(), "pins/s")
	all, leaders = c.cpuTime()-all, leader.cpuTime()-leaders
	b.ReportMetric(float64(leaders.Microseconds())/pins, "leader-µs/pin")
	b.ReportMetric(float64((all-leaders).Microseconds())/pins/float64(len(c.peers)-1), "follower-µs/pin")
	b.ReportMetric(float64(loopbackBytes(b)-bytes)/pins, "B/pin")
	b.ReportMetric(float64(next.Load())-pins, "failed")
	b.ReportMetric(float64(c.term()-term), "elections")
	b.ReportMetric(0, "ns/op")
}

// BenchmarkPinLatency measures the median time of a pin from one client at the leader of three peers.
func BenchmarkPinLatency(b *testing.B) {
	paired(b, func(b *testing.B, program string) {
		leader := newClusterOf(b, program, 3, nil).leader()
		times := make([]time.Duration, 1001)
		for i := range times {
			id, began := rawCid(b, 3, uint64(i)), time.Now()
			if _, err := leader.rest.Pin(b.Context(), id, api.PinOptions{}); err != nil {
				b.Fatal(err)
			}
			times[i] = time.Since(began)
		}
		slices.Sort(times)
		b.ReportMetric(times[len(times)/2].Seconds()*1000, "p50-ms")
		b.ReportMetric(0, "ns/op")
	})
}

//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// writeTime is how long BenchmarkSinglePins writes.
const writeTime = 5 * time.Second

// BenchmarkSinglePins measures the pins that the leader accepts from 64 clients, each of which sends
// one at a time, and the CPU time and traffic that a pin costs. The content is first in the CIDs, so
// that the pins complete without a transfer. Then it is missing, as in 'cluster-ctl bench pins', and
// the holders search for it. Traffic is that of the whole network namespace, and includes the clients'.
func BenchmarkSinglePins(b *testing.B) {
	for _, n := range []int{3, 10, 40} {
		b.Run(fmt.Sprint("peers=", n), func(b *testing.B) {
			paired(b, func(b *testing.B, program string) {
				c := newLargeCluster(b, program, n)
				b.Run("inline", func(b *testing.B) { c.measureWrites(b, inlineCid) })
				b.Run("missing", func(b *testing.B) { c.measureWrites(b, rawCid) })
			})
		})
	}
}

// inlineCid returns a CID that contains its block.
func inlineCid(t testing.TB, seed, n uint64) api.Cid {
	hash, err := multihash.Encode(fmt.Append(nil, seed, n), multihash.IDENTITY)
	if err != nil {
		t.Fatal(err)
	}
	return api.NewCid(cid.NewCidV1(cid.Raw, hash))
}

// pinConcurrently pins from 64 clients for a period.
func (p *testPeer) pinConcurrently(cidOf func(testing.TB, uint64, uint64) api.Cid, seed uint64, period time.Duration) (accepted, failed uint64) {
	var sent, done atomic.Uint64
	var clients sync.WaitGroup
	began := time.Now()
	for range 64 {
		clients.Go(func() {
			for time.Since(began) < period {
				if _, err := p.rest.Pin(p.t.Context(), cidOf(p.t, seed, sent.Add(1)), api.PinOptions{}); err == nil {
					done.Add(1)
				}
			}
		})
	}
	clients.Wait()
	return done.Load(), sent.Load() - done.Load()
}

func (c *testCluster) measureWrites(b *testing.B, cidOf func(testing.TB, uint64, uint64) api.Cid) {
	// Opening the connections and growing the heaps costs each peer about a second of CPU time.
	c.leader().pinConcurrently(cidOf, 1, time.Duration(len(c.peers))*time.Second/2)
	leader, term := c.leader(), c.term()
	all, leaders, bytes, began := c.cpuTime(), leader.cpuTime(), loopbackBytes(b), time.Now()
	accepted, failed := leader.pinConcurrently(cidOf, 2, writeTime)
	pins := float64(accepted)
	b.ReportMetric(pins/time.Since(began).Seconds(), "pins/s")
	all, leaders = c.cpuTime()-all, leader.cpuTime()-leaders
	b.ReportMetric(float64(leaders.Microseconds())/pins, "leader-µs/pin")
	b.ReportMetric(float64((all-leaders).Microseconds())/pins/float64(len(c.peers)-1), "follower-µs/pin")
	b.ReportMetric(float64(loopbackBytes(b)-bytes)/pins, "B/pin")
	b.ReportMetric(float64(failed), "failed")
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

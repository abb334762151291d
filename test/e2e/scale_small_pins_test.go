//go:build e2e

package e2e

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// BenchmarkSmallPinsAgainstRelease is like BenchmarkAgainstRelease for pins of 1 KiB blocks that only the peer which
// gets the request has. A turn ends when all its pins have two complete copies. With "wait", the clients use the proxy's
// pin/add, which also waits for that.
func BenchmarkSmallPinsAgainstRelease(b *testing.B) {
	for _, work := range []smallPins{{"clients=1", 1, 450, false}, {"clients=64", 64, 2400, false},
		{"clients=1,wait", 1, 20, true}, {"clients=64,wait", 64, 640, true}} {
		b.Run(work.name, func(b *testing.B) {
			clusters := []*testCluster{newClusterOf(b, releaseProgram(b), 3, nil), newClusterOf(b, "", 3, nil)}
			var ratios []float64
			var took, cpu [2]time.Duration
			for round := range 6 {
				if round == 1 { // the first round has grown the heaps and opened the connections
					ratios, took, cpu = nil, [2]time.Duration{}, [2]time.Duration{}
				}
				before := took
				for turn, side := range []int{0, 1, 1, 0} {
					t, used := work.run(clusters[side], byte(2*round+turn/2))
					took[side], cpu[side] = took[side]+t, cpu[side]+used
				}
				ratios = append(ratios, float64(took[0]-before[0])/float64(took[1]-before[1]))
			}
			slices.Sort(ratios)
			pins := float64(2 * len(ratios) * work.pins)
			b.ReportMetric(ratios[0], "min-ratio")
			b.ReportMetric(ratios[len(ratios)/2], "p50-ratio")
			b.ReportMetric(ratios[len(ratios)-1], "max-ratio")
			b.ReportMetric(float64(cpu[0])/float64(cpu[1]), "cpu-ratio")
			b.ReportMetric(pins/took[1].Seconds(), "complete-pins/s")
			b.ReportMetric(cpu[1].Seconds()*1000/pins, "CPU-ms/pin")
			b.ReportMetric(0, "ns/op")
		})
	}
}

type smallPins struct {
	name          string
	clients, pins int
	wait          bool
}

// run makes one turn, and returns its duration and the peers' CPU time.
func (w smallPins) run(c *testCluster, seed byte) (took, cpu time.Duration) {
	random, stored := rand.NewChaCha8([32]byte{seed}), map[*testPeer][]api.Cid{}
	for _, p := range c.peers {
		stored[p] = p.putRandomBlocks(w.pins/len(c.peers)+1, random)
	}
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: w.clients}}
	defer client.CloseIdleConnections()
	want := c.completeCopies() + 2*w.pins
	c.awaitIdle()
	cpu, began := c.cpuTime(), time.Now()
	workload{clients: uint64(w.clients), requests: uint64(w.pins), send: func(p *testPeer, n uint64) error {
		id := stored[p][int(n)/len(c.peers)]
		if !w.wait {
			_, err := p.rest.Pin(c.t.Context(), id, api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2})
			return err
		}
		response, err := client.Post(fmt.Sprintf("http://127.0.0.1:%d/api/v0/pin/add?replication=2&arg=%s", p.ports.proxy, id), "", nil)
		if err != nil {
			return err
		}
		return kuboLines(response, func(struct{ Pins []string }) error { return nil })
	}}.run(c, 0)
	for c.completeCopies() < want {
		if pause(c.t.Context(), 10*time.Millisecond); time.Since(began) > time.Minute {
			c.t.Fatal("some pins lack a copy")
		}
	}
	took = time.Since(began)
	c.awaitIdle()
	return took, c.cpuTime() - cpu
}

func (c *testCluster) completeCopies() (copies int) {
	for _, p := range c.peers {
		metrics, err := p.metrics(c.t.Context())
		if err != nil {
			c.t.Fatal(err)
		}
		copies += int(metrics[`holdfast_tracker_pins{status="pinned"}`])
	}
	return copies
}

//go:build e2e

package e2e

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// BenchmarkAddsAgainstRelease adds new content with two copies through all peers in turn. This tree and
// the newest release take turns in short rounds.
func BenchmarkAddsAgainstRelease(b *testing.B) {
	for _, load := range []struct {
		peers int
		workload
	}{
		{3, workload{"16KiB", 16, 400, addOfSize(16 << 10)}}, {10, workload{"16KiB", 16, 400, addOfSize(16 << 10)}},
		{3, workload{"32MiB", 1, 3, addOfSize(32 << 20)}},
	} {
		b.Run(fmt.Sprintf("%s/peers=%d", load.name, load.peers), func(b *testing.B) {
			clusters := []*testCluster{newLargeCluster(b, releaseProgram(b), load.peers), newLargeCluster(b, "", load.peers)}
			ratios := make([]float64, 9)
			var total, cpu [2]time.Duration
			for round := range ratios {
				var took [2]time.Duration
				for _, side := range []int{round % 2, 1 - round%2} {
					before := clusters[side].cpuTime()
					took[side] = load.run(clusters[side], uint64(round))
					pause(b.Context(), 200*time.Millisecond) // the holders pin after the response
					total[side], cpu[side] = total[side]+took[side], cpu[side]+clusters[side].cpuTime()-before
				}
				ratios[round] = float64(took[0]) / float64(took[1])
			}
			slices.Sort(ratios)
			adds := float64(len(ratios)) * float64(load.requests)
			for side, name := range []string{"release", "tree"} {
				b.ReportMetric(adds/total[side].Seconds(), name+"-adds/s")
				b.ReportMetric(1000*cpu[side].Seconds()/adds, name+"-cpu-ms/add")
			}
			b.ReportMetric(ratios[len(ratios)/2], "p50-ratio")
			b.ReportMetric(0, "ns/op")
		})
	}
}

func addOfSize(size int) func(*testPeer, uint64) error {
	return func(p *testPeer, n uint64) error {
		var seed [32]byte
		binary.BigEndian.PutUint64(seed[:], n)
		content, params := make([]byte, size), api.NewAddParams()
		_, _ = rand.NewChaCha8(seed).Read(content) // cannot fail
		params.ReplicationFactorMin, params.ReplicationFactorMax = 2, 2
		_, err := p.addBytes(p.t.Context(), content, params)
		return err
	}
}

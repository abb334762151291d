//go:build e2e

package e2e

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// BenchmarkErasureAdd adds files through one of seven peers, with two copies and at 4+2. It takes that peer's peak
// memory before the first add at 4+2, and at the end.
func BenchmarkErasureAdd(b *testing.B) {
	large := int64(envNumber(b, "BENCH_BYTES", 1<<30))
	for _, size := range []int64{large / 4, large} {
		b.Run(fmt.Sprintf("%dMiB", size>>20), func(b *testing.B) {
			c, seed, wholePeak := newClusterOf(b, "", 7, nil), byte(0), 0.0
			entry := c.peers[1]
			compareForms(b, "add", size, func(form int) time.Duration {
				seed++
				began := time.Now()
				root := entry.addRandom(seed, size, []api.AddParams{twoCopies(0), fourPlusTwo(0)}[form])
				took := time.Since(began)
				if c.pinnedHolders(root); form == 1 {
					c.waitSurvives(root, 2)
				}
				wholePeak = cmp.Or(wholePeak, entry.peakMiB())
				return took
			})
			b.ReportMetric(wholePeak, "whole-peak-MiB")
			b.ReportMetric(entry.peakMiB()-wholePeak, "extra-peak-MiB")
		})
	}
}

// BenchmarkErasureRead reads a file at 4+2 through a holder of its root and through another peer, neither of which
// holds the ordinary pin that it is compared with. Then it kills the two peers with most data, and reads again.
func BenchmarkErasureRead(b *testing.B) {
	size := int64(envNumber(b, "BENCH_BYTES", 512<<20))
	c := newClusterOf(b, "", 7, withoutRepair(map[string]string{"CLUSTER_IPFS_READ_CACHE": "0"}))
	coded := c.peers[0].addRandom(1, size, fourPlusTwo(0))
	c.waitSurvives(coded, 2)
	lost, holders := c.byDataHeld()[:2], c.pinnedHolders(coded)
	holder := holders[slices.IndexFunc(holders, func(p *testPeer) bool { return !slices.Contains(lost, p) })]
	other := c.byDataHeld(slices.Concat(lost, holders)...)[0]
	rest, params := c.byDataHeld(lost[0], lost[1], holder, other), twoCopies(0)
	params.UserAllocations = []peer.ID{rest[0].id, rest[1].id}
	roots := []api.Cid{rest[0].addRandom(0, size, params), coded}
	c.pinnedHolders(roots[0])
	compare := func(state string) {
		for name, reader := range map[string]*testPeer{"-holder": holder, "-other": other} {
			compareForms(b, state+name, size, func(form int) time.Duration { return reader.timeRead("gateway", roots[form], size) })
		}
	}
	compare("healthy")
	for _, p := range lost {
		p.kill()
	}
	c.waitSurvives(coded, 0)
	c.waitHealthy()
	compare("degraded")
}

// BenchmarkErasureRepair kills a peer, and counts all loopback traffic until its shards have been rebuilt.
func BenchmarkErasureRepair(b *testing.B) {
	c := newClusterOf(b, "", 7, map[string]string{"CLUSTER_REPAIR_BELOW_MAX_GRACE": "2s"})
	root := c.peers[0].addRandom(1, int64(envNumber(b, "BENCH_BYTES", 1<<30)), fourPlusTwo(0))
	c.waitSurvives(root, 2)
	victim, lost := c.byDataHeld(c.leader())[0], uint64(0)
	for _, shard := range c.shards() {
		if shard.AllocatedTo(victim.id) {
			lost += shard.ShardSize
		}
	}
	before, began := loopbackBytes(b), time.Now()
	victim.kill()
	c.waitSurvives(root, 1)
	c.waitSurvives(root, 2)
	b.ReportMetric(float64(loopbackBytes(b)-before)/float64(lost), "moved-B/lost-B")
	b.ReportMetric(float64(lost>>20), "lost-MiB")
	b.ReportMetric(time.Since(began).Seconds(), "s")
	b.ReportMetric(0, "ns/op")
}

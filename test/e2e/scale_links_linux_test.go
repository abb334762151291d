//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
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
		d := fixture.Start(b, fixture.Options{Bin: filepath.Dir(cmp.Or(program, serviceBin)), Dir: workDir(b), Bare: true,
			Sites: fixture.InZones(1, "a", "b", "c"), Link: fixture.Link{Delay: *linkDelay, Loss: 0.01, Rate: 100e6 / 8},
			Env: []string{"CLUSTER_RAFT_HEARTBEAT_TIMEOUT=" + *linkHeartbeat}, Prepare: setCongestionControl})
		tcp := float64(startStream(b, d.Peers[0].Machine, d.Peers[1].Machine, *linkPhase)()) / linkPhase.Seconds()
		size := int64(tcp * linkPhase.Seconds())
		before := latestTerm(b, d)
		b.ReportMetric(tcp/1e3, "tcp-kB/s")
		b.ReportMetric(float64(medianPinTime(b, d.Leader(), 51, 0))/float64(2**linkDelay), "pin-round-trips")
		b.ReportMetric(addRate(b, d, size)/tcp, "add/tcp")
		b.ReportMetric(repairRate(b, d, size)/tcp, "repair/tcp")

		if pins := int(linkQuiet.Seconds()); pins > 0 {
			medianPinTime(b, d.Leader(), pins, time.Second)
		}
		b.ReportMetric(float64(latestTerm(b, d)-before), "elections")
		b.ReportMetric(0, "ns/op")
	})
}

// medianPinTime pins the empty block under n names in turn.
func medianPinTime(b *testing.B, p *fixture.Peer, n int, between time.Duration) time.Duration {
	b.Helper()
	empty, err := api.DecodeCid("bafkqaaa")
	if err != nil {
		b.Fatal(err)
	}
	times := make([]time.Duration, n)
	for i := range times {
		begun := time.Now()
		if _, err := p.REST.Pin(b.Context(), empty, api.PinOptions{Name: fmt.Sprint(i)}); err != nil {
			b.Log(err) // during an election, which is counted
		}
		times[i] = time.Since(begun)
		pause(b.Context(), between-times[i])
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
func addRate(b *testing.B, d *fixture.Deployment, size int64) float64 {
	params := api.NewAddParams()
	params.ReplicationFactorMin, params.ReplicationFactorMax = len(d.Peers), len(d.Peers)
	leader, begun := d.Leader(), time.Now()
	root, err := addThrough(b.Context(), leader.REST, numberedNoise(1, size), params)
	if err != nil {
		b.Fatal(err)
	}
	awaitCopies(b, d, root, len(d.Peers))
	return float64(size) / time.Since(begun).Seconds()
}

// repairRate returns the bytes per second at which a second peer copies a pin from the leader.
func repairRate(b *testing.B, d *fixture.Deployment, size int64) float64 {
	params := api.NewAddParams()
	params.Local, params.ReplicationFactorMin, params.ReplicationFactorMax = true, 1, 1
	leader := d.Leader()
	root, err := addThrough(b.Context(), leader.REST, numberedNoise(2, size), params)
	begun := time.Now()
	if err == nil {
		_, err = leader.REST.Pin(b.Context(), root, api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2})
	}
	if err != nil {
		b.Fatal(err)
	}
	awaitCopies(b, d, root, 2)
	return float64(size) / time.Since(begun).Seconds()
}

// awaitCopies waits until n peers have pinned a root.
func awaitCopies(b *testing.B, d *fixture.Deployment, root api.Cid, n int) {
	b.Helper()
	eventually(b, 2*time.Minute, fmt.Sprint(n, " copies of ", root), func(ctx context.Context) error {
		copies := 0
		for _, p := range d.Peers {
			if info, err := p.REST.Status(ctx, root, true); err == nil && info.PeerMap[p.ID.String()].Status == api.StatusPinned {
				copies++
			}
		}
		if copies < n {
			return fmt.Errorf("it has %d", copies)
		}
		return nil
	})
}

func setCongestionControl(_ *fixture.Deployment, p *fixture.Peer) {
	if *linkCongestion != "" {
		p.Shell("ip route change $(ip route show " + fixture.Subnet + ") congctl " + *linkCongestion)
	}
}

// latestTerm returns the highest Raft term of any peer.
func latestTerm(b *testing.B, d *fixture.Deployment) (term uint64) {
	b.Helper()
	for _, p := range d.Peers {
		eventually(b, time.Minute, "the term of "+p.Name, func(ctx context.Context) error {
			id, err := p.REST.ID(ctx)
			term = max(term, id.Term)
			return err
		})
	}
	return term
}

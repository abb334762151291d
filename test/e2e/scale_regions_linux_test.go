//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// startRegions starts nine private peers in three zones. It gives the voters time to spread, which older releases never do.
func startRegions(b *testing.B) *fixture.Deployment {
	options := threeRegions(b)
	options.Bare, options.Disks = true, true
	d := fixture.Start(b, options)
	err := poll(b.Context(), 30*time.Second, func(ctx context.Context) error {
		all := len(votingPeers(ctx, d.Peers))
		for _, z := range d.Zones {
			if own := len(votingPeers(ctx, z.Peers())); all != 5 || own > 2 {
				return fmt.Errorf("zone %s has %d of %d voters", z.Name, own, all)
			}
		}
		return nil
	})
	if err != nil {
		b.Log(err)
	}
	b.ReportMetric(0, "ns/op")
	return d
}

// slowRate is 20 Mbit/s. With busy cores, the fixture cannot fill six faster links.
const slowRate = 20e6 / 8

func slowDownLinks(d *fixture.Deployment) {
	for i, z := range d.Zones {
		z.SetLink(d.Zones[(i+1)%len(d.Zones)], fixture.Link{Delay: regionLink.Delay, Rate: slowRate})
	}
}

func votingPeers(ctx context.Context, peers []*fixture.Peer) []*fixture.Peer {
	return slices.DeleteFunc(slices.Clone(peers), func(p *fixture.Peer) bool {
		id, err := p.REST.ID(ctx)
		return err != nil || id.Role == "learner"
	})
}

// BenchmarkRegionsLeader reports the longest time in which no pin, and no add, through the other peers succeeds.
// A pause of 30 s means that they did not resume.
func BenchmarkRegionsLeader(b *testing.B) {
	const calm, length = 3 * time.Second, 33 * time.Second
	measure := func(b *testing.B, others []*fixture.Peer, fault func()) {
		loads := map[string]func() loadResults{"pin": startLoad(b, others, length, pinLoad), "add": startLoad(b, others, length, addLoad)}
		pause(b.Context(), calm)
		fault()
		for kind, wait := range loads {
			results := wait()
			b.ReportMetric(results.longestPause().Seconds(), kind+"-pause-s")
			b.ReportMetric(results.p99(), kind+"-p99-ms")
			results.reportFailures(b, kind)
		}
	}
	b.Run("zone-lost", func(b *testing.B) {
		d := startRegions(b)
		z := d.Leader().Zone
		measure(b, peersExcept(d, z.Peers()...), z.CutOff)
	})
	b.Run("disk-frozen", func(b *testing.B) {
		d := startRegions(b)
		leader := d.Leader()
		measure(b, peersExcept(d, leader), leader.FreezeDisk)
	})
}

// BenchmarkRegionsFollower compares the p99 of adds and reads through the other peers before a voter's fault
// with that from 15 s after it. Each is of 200 requests.
func BenchmarkRegionsFollower(b *testing.B) {
	const phase, grace = 20 * time.Second, 15 * time.Second
	measure := func(b *testing.B, fault func(*fixture.Peer)) {
		d := startRegions(b)
		read := readLoad(b, d)
		follower := votingPeers(b.Context(), peersExcept(d, d.Leader()))[0]
		others := peersExcept(d, follower)
		calmAdds, calmReads := startLoad(b, others, phase, addLoad), startLoad(b, others, phase, read)
		calm := map[string]loadResults{"add": calmAdds(), "read": calmReads()}
		fault(follower)
		loads := map[string]func() loadResults{
			"add":  startLoad(b, others, grace+phase, startingAt(len(calm["add"]), addLoad)),
			"read": startLoad(b, others, grace+phase, startingAt(len(calm["read"]), read)),
		}
		sick := watchSick(b, others, grace+phase)
		if after, ok := sick[follower.ID]; ok {
			b.ReportMetric(after.Seconds(), "named-after-s")
		}
		b.ReportMetric(float64(len(sick)), "sick-peers")
		for kind, wait := range loads {
			results := wait()
			b.ReportMetric(calm[kind].p99(), kind+"-calm-p99-ms")
			b.ReportMetric(results[grace/loadInterval:].p99()/calm[kind].p99(), kind+"-p99/calm")
			slices.Concat(calm[kind], results).reportFailures(b, kind)
		}
	}
	b.Run("disk-frozen", func(b *testing.B) { measure(b, (*fixture.Peer).FreezeDisk) })
	b.Run("process-frozen", func(b *testing.B) { measure(b, func(p *fixture.Peer) { p.Signal(syscall.SIGSTOP) }) })
	b.Run("packet-loss", func(b *testing.B) { measure(b, func(p *fixture.Peer) { p.Lose(0.2) }) })
}

// watchSick asks the peers in turn for alerts, and returns how soon each sick peer was named.
func watchSick(b *testing.B, peers []*fixture.Peer, length time.Duration) map[peer.ID]time.Duration {
	sick, begun, unanswered := map[peer.ID]time.Duration{}, time.Now(), 0
	for i := 0; time.Since(begun) < length; i++ {
		alerts, err := peers[i%len(peers)].REST.Alerts(b.Context())
		if err != nil {
			unanswered++
		}
		for _, alert := range alerts {
			if alert.Name == api.AlertSick && sick[alert.Peer] == 0 {
				sick[alert.Peer] = time.Since(begun)
				b.Logf("%s is sick after %.1f s: %s", alert.PeerName, sick[alert.Peer].Seconds(), alert.Message)
			}
		}
		pause(b.Context(), 500*time.Millisecond)
	}
	if unanswered > 0 {
		b.Logf("%d requests for alerts failed", unanswered)
	}
	return sick
}

// BenchmarkRegionsOutage cuts off a zone without the leader for 15 s. It holds about 200 MiB, and at 20 Mbit/s their repair
// is far from finished when it returns. The zone is back when each of its peers is ready, and up for the leader.
// The benchmark counts the transfers that start in the following 20 s, and the traffic between zones.
func BenchmarkRegionsOutage(b *testing.B) {
	const started = api.StatusPinning | api.StatusPinned
	d := startRegions(b)
	storeFiles(b, d, 600, 512<<10)
	slowDownLinks(d)
	leader, counted, copies := d.Leader(), d.BytesBetweenZones(), map[string]bool{}
	z := peersExcept(d, leader.Zone.Peers()...)[0].Zone
	report := func(phase string, transfers int) {
		total := d.BytesBetweenZones()
		b.ReportMetric(float64(total-counted)/(1<<20), "MiB-"+phase)
		b.ReportMetric(float64(transfers), "transfers-"+phase)
		counted = total
	}
	newCopies(b, d.Peers, started, copies)
	term := latestTerm(b, d)
	z.CutOff()
	pause(b.Context(), 15*time.Second)
	d.Heal()
	healed := time.Now()
	eventually(b, 2*time.Minute, "the zone is back", func(ctx context.Context) error { return zoneIsBack(ctx, leader, z) })
	b.ReportMetric(time.Since(healed).Seconds(), "back-s")
	report("until-back", newCopies(b, d.Peers, started, copies))
	late, unlinked := 0, time.Now()
	for back := time.Now(); time.Since(back) < 20*time.Second; pause(b.Context(), 250*time.Millisecond) {
		late += newCopies(b, d.Peers, started, copies)
		if !allLinked(b.Context(), d.Peers) {
			unlinked = time.Now()
		}
	}
	b.ReportMetric(unlinked.Sub(healed).Seconds(), "all-links-back-s")
	report("afterwards", late)
	b.ReportMetric(float64(latestTerm(b, d)-term), "elections")
}

func allLinked(ctx context.Context, peers []*fixture.Peer) bool {
	return !slices.ContainsFunc(peers, func(p *fixture.Peer) bool {
		id, err := p.REST.ID(ctx)
		return err != nil || len(id.Reachable) < len(peers)-1
	})
}

func zoneIsBack(ctx context.Context, leader *fixture.Peer, z *fixture.Zone) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for _, p := range z.Peers() {
		if err := p.REST.Ready(ctx); err != nil {
			return err
		}
	}
	overview, err := leader.REST.Overview(ctx, api.HistoryNone)
	for _, p := range overview.Peers {
		if p.State != api.PeerUp {
			return fmt.Errorf("%s is %s", p.Name, p.State)
		}
	}
	return err
}

// newCopies adds the peers' copies with a status to known, and returns how many it lacked.
func newCopies(b *testing.B, peers []*fixture.Peer, status api.TrackerStatus, known map[string]bool) int {
	before, copies := len(known), make([][]string, len(peers))
	var lists errgroup.Group
	for i, p := range peers {
		lists.Go(func() error {
			for info, err := range p.REST.StatusAll(b.Context(), api.StatusQuery{Local: true, Filter: status}) {
				if err != nil {
					return err
				}
				copies[i] = append(copies[i], p.Name+" "+info.Cid.String())
			}
			return nil
		})
	}
	if err := lists.Wait(); err != nil {
		b.Fatal(err)
	}
	for _, name := range slices.Concat(copies...) {
		known[name] = true
	}
	return len(known) - before
}

// BenchmarkRegionsSaturated fills every link with three TCP streams and every core with a busy process for $BUSY (default one
// minute), while the peers serve adds and reads. It counts the elections and the peers that are judged sick.
func BenchmarkRegionsSaturated(b *testing.B) {
	length, d := busyLength(b, time.Minute), startRegions(b)
	read, term, counted := readLoad(b, d), latestTerm(b, d), d.BytesBetweenZones()
	slowDownLinks(d)
	ctx, cancel := context.WithTimeout(b.Context(), length)
	var load sync.WaitGroup
	defer load.Wait()
	defer cancel()
	for range runtime.NumCPU() { // goroutines would hold up the fixture's links
		busy := d.Peers[0].Command(ctx, "bash", "-c", fmt.Sprintf("while ((SECONDS <= %.0f)); do :; done", length.Seconds()))
		load.Go(func() { _ = busy.Run() }) // it is killed
	}
	capacity := float64(len(d.Zones)*(len(d.Zones)-1)) * slowRate * length.Seconds()
	for _, from := range d.Peers {
		for _, to := range d.Zones {
			if from.Zone != to {
				wait := startStream(b, from.Machine, to.Peers()[0].Machine, length)
				b.Cleanup(func() { wait() })
			}
		}
	}
	loads := map[string]func() loadResults{"add": startLoad(b, d.Peers, length, addLoad), "read": startLoad(b, d.Peers, length, read)}
	b.ReportMetric(float64(len(watchSick(b, d.Peers, length))), "sick-peers")
	b.ReportMetric(100*float64(d.BytesBetweenZones()-counted)/capacity, "links-used-%")
	for kind, wait := range loads {
		results := wait()
		b.ReportMetric(results.p99(), kind+"-p99-ms")
		results.reportFailures(b, kind)
	}
	b.ReportMetric(float64(latestTerm(b, d)-term), "elections")
}

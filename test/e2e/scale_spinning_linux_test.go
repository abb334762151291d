//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/spindisk"
)

// The content of BenchmarkSpinningDisk.
const (
	spinFiles       = 4000
	spinSmallBytes  = 16 << 10
	spinMediumBytes = 32 << 20
	spinLargeBytes  = 256 << 20
)

// BenchmarkSpinningDisk runs each row on a new simulated spinning disk, with Kubo, with the newest release if
// RELEASE is set, and with this tree. disk-s is the time that the counted work takes the disk, and depends
// less on the machine than s does. It needs root, and -benchtime 1x.
func BenchmarkSpinningDisk(b *testing.B) {
	settings := map[string]string{"CLUSTER_SCRUB_INTERVAL": "0"}
	for _, row := range []struct {
		name string
		run  func(*spinningNode)
	}{
		{"read-large", spinReadLarge}, {"read-one-of-eight", spinReadOneOfEight},
		{"add-one", func(n *spinningNode) { spinAddOne(n, false) }}, {"add-awaited", func(n *spinningNode) { spinAddOne(n, true) }},
		{"add-files", spinAddFiles}, {"add-large", spinAddLarge},
		{"export-added", spinExport}, {"export-compacted", spinExportCompacted}, {"export-fetched", spinExportFetched},
		{"scrub", spinScrub}, {"start", spinStart},
	} {
		b.Run(row.name, func(b *testing.B) {
			b.Run("kubo", func(b *testing.B) { row.run(newSpinningKubo(b)) })
			paired(b, func(b *testing.B, program string) { row.run(newSpinningPeer(b, program, nil, settings)) })
		})
	}
	b.Run("pin-during-add", func(b *testing.B) {
		paired(b, func(b *testing.B, program string) {
			spinPinDuringAdd(b, func(member *spinningNode) *spinningNode { return newSpinningPeer(b, program, member, settings) })
		})
	})
	b.Run("pin-with-log-disk", func(b *testing.B) { // the data directory and the repository have a spinning disk each
		paired(b, func(b *testing.B, program string) {
			spinPinDuringAdd(b, func(member *spinningNode) *spinningNode {
				blocks := newSpinningDisk(b)
				defer blocks.Delayed.Store(true)
				return newSpinningPeer(b, program, member, map[string]string{"CLUSTER_SCRUB_INTERVAL": "0",
					"CLUSTER_IPFS_REPO": filepath.Join(blocks.mountPoint, "ipfs")})
			})
		})
	})
}

// measureRead measures a command that reads a pin of the given size with cold caches.
func (n *spinningNode) measureRead(command, root string, size int64) {
	n.awaitPins(root)
	n.restartCold()
	counts, _ := n.measure(1, func() {
		if length := n.call(command, "arg", root); length < size {
			n.b.Fatalf("%s returned %d of %d bytes", command, length, size)
		}
	})
	n.b.ReportMetric(float64(counts.Read)/float64(size), "read/size")
}

// addAtOnce makes several adds concurrently.
func (n *spinningNode) addAtOnce(adds, files int, size int64) []string {
	roots := make([]string, adds)
	var clients sync.WaitGroup
	for i := range roots {
		clients.Go(func() { roots[i] = n.add(byte(100+i), files, size) })
	}
	clients.Wait()
	n.awaitPins(roots...)
	return roots
}

// addMix adds small, medium and large files, and returns their size.
func (n *spinningNode) addMix() float64 {
	n.awaitPins(n.add(1, 1, spinLargeBytes), n.add(2, spinFiles, spinSmallBytes))
	n.addAtOnce(8, 1, spinMediumBytes)
	return spinLargeBytes + spinFiles*spinSmallBytes + 8*spinMediumBytes
}

func spinReadLarge(n *spinningNode) {
	n.measureRead("cat", n.add(1, 1, spinLargeBytes), spinLargeBytes)
}

func spinReadOneOfEight(n *spinningNode) {
	var roots []string
	n.measure(1, func() { roots = n.addAtOnce(8, 1, spinMediumBytes) }) // the delays affect how the writes interleave
	n.measureRead("cat", roots[3], spinMediumBytes)
}

// spinAddOne makes one add after another. With await it waits for each pin, so that adds cannot share a flush.
func spinAddOne(n *spinningNode, await bool) {
	const adds = 100
	for seed := range byte(10) {
		n.awaitPins(n.add(adds+seed, 1, spinSmallBytes))
	}
	n.awaitQuiet(time.Second)
	var responses time.Duration
	n.measure(adds, func() {
		for seed := range byte(adds) {
			began := time.Now()
			root := n.add(seed, 1, spinSmallBytes)
			responses += time.Since(began)
			if await || seed == adds-1 {
				n.awaitPins(root)
			}
		}
	})
	n.b.ReportMetric(responses.Seconds()*1000/adds, "response-ms")
}

func spinAddFiles(n *spinningNode) { n.measureAdd(spinFiles, spinSmallBytes) }

func spinAddLarge(n *spinningNode) { n.measureAdd(1, spinLargeBytes) }

// measureAdd measures an add until it is pinned. written/size includes the writes that are put off until a restart.
func (n *spinningNode) measureAdd(files int, size int64) {
	n.awaitQuiet(time.Second)
	n.sync()
	before := n.Counts()
	n.measure(1, func() { n.awaitPins(n.add(1, files, size)) })
	n.restartCold()
	n.b.ReportMetric(float64(n.Counts().Since(before).Written)/float64(int64(files)*size), "written/size")
}

func spinExport(n *spinningNode) {
	n.measureRead("dag/export", n.add(1, spinFiles, spinSmallBytes), spinFiles*spinSmallBytes)
}

// spinExportCompacted adds twice as many files, and has GC remove every other one.
func spinExportCompacted(n *spinningNode) {
	all := n.add(1, 2*spinFiles, spinSmallBytes)
	n.awaitPins(all)
	half := n.addEvery(2, 1, 2*spinFiles, spinSmallBytes)
	n.awaitPins(half)
	n.call("pin/rm", "arg", all)
	eventually(n.b, startTime, "GC removes the other files", func(ctx context.Context) error {
		n.call("repo/gc")
		if blocks, err := n.peer.localRefs(ctx); err != nil || len(blocks) >= 2*spinFiles {
			return fmt.Errorf("%d blocks, %v", len(blocks), err)
		}
		return nil
	})
	n.measureRead("dag/export", half, spinFiles*spinSmallBytes)
}

func spinExportFetched(first *spinningNode) {
	b, root := first.b, first.add(1, spinFiles, spinSmallBytes)
	first.awaitPins(root)
	var second *spinningNode
	if first.isKubo() {
		second = newSpinningKubo(b)
		u := kuboUser{b, kuboCLI(b), b.TempDir(), loopback(first.peer.ports.proxy)}
		second.call("swarm/connect", "arg", u.run(nil, "id", "--format", "<addrs>"))
		second.call("pin/add", "arg", root)
	} else {
		second = newSpinningPeer(b, first.peer.program, first, map[string]string{"CLUSTER_SCRUB_INTERVAL": "0"})
		first.peer.mustCtl(time.Minute, "pin", "add", "--replication", "-1", root)
	}
	second.measureRead("dag/export", root, spinFiles*spinSmallBytes)
}

// spinScrub lifts the configured limit on the rate.
func spinScrub(n *spinningNode) {
	size, scrub := n.addMix(), func() { n.call("repo/verify") }
	if !n.isKubo() {
		n.peer.env["CLUSTER_SCRUB_BYTES_PER_SECOND"], scrub = "1GB", n.scrub
	}
	n.restartCold()
	_, took := n.measure(1, scrub)
	n.b.ReportMetric(size/took.Seconds()/spindisk.BytesPerSecond, "rate/sequential")
}

func (n *spinningNode) scrub() {
	request := api.ScrubRequest{Start: true}
	eventually(n.b, 10*time.Minute, "the scrub ends", func(ctx context.Context) error {
		all, err := n.peer.rest.Scrub(ctx, request)
		if err != nil {
			return err
		}
		request.Start = false
		if last := all[0].Last; last == nil || last.Read.Bytes == 0 {
			return fmt.Errorf("%+v", all[0])
		}
		return nil
	})
}

func spinStart(n *spinningNode) {
	n.addMix()
	n.stopCold()
	n.measure(1, n.start)
}

// spinPinDuringAdd times pins through the leader of three voters, first idle and then while all three store a large add.
func spinPinDuringAdd(b *testing.B, newVoter func(member *spinningNode) *spinningNode) {
	first := newVoter(nil)
	nodes, c := []*spinningNode{first, newVoter(first), newVoter(first)}, &testCluster{t: b}
	for _, n := range nodes {
		c.peers = append(c.peers, n.peer)
	}
	c.waitHealthy()
	for _, n := range nodes {
		n.sync()
		n.Delayed.Store(true)
		defer n.Delayed.Store(false)
	}
	leader, term, params := c.leader(), c.term(), api.NewAddParams()
	params.ReplicationFactorMin, params.ReplicationFactorMax = 3, 3
	idle := leader.timePinsDuring(1, func() { pause(b.Context(), 4*time.Second) })
	busy := leader.timePinsDuring(2, func() {
		first.measure(1, func() { leader.addRandom(1, int64(envNumber(b, "BENCH_BYTES", 2*spinLargeBytes)), params) })
	})
	b.ReportMetric(idle[len(idle)/2], "idle-p50-ms")
	b.ReportMetric(busy[len(busy)/2], "busy-p50-ms")
	b.ReportMetric(busy[len(busy)-1], "busy-max-ms")
	b.ReportMetric(busy[len(busy)/2]/idle[len(idle)/2], "busy/idle")
	b.ReportMetric(float64(c.term()-term), "elections")
}

// timePinsDuring makes pins, with pauses of BENCH_PAUSE_MS, while work runs. It returns their sorted times in milliseconds.
func (p *testPeer) timePinsDuring(seed uint64, work func()) (times []float64) {
	between := time.Duration(envNumber(p.t, "BENCH_PAUSE_MS", 200)) * time.Millisecond
	ctx, cancel := context.WithCancel(p.t.Context())
	var client sync.WaitGroup
	defer client.Wait()
	defer cancel()
	client.Go(func() {
		for n := uint64(0); ctx.Err() == nil; n++ {
			began := time.Now()
			if _, err := p.rest.Pin(p.t.Context(), inlineCid(p.t, seed, n), api.PinOptions{}); err != nil {
				p.t.Log(err) // during an election, which is counted
			}
			times = append(times, time.Since(began).Seconds()*1000)
			pause(ctx, between)
		}
	})
	work()
	cancel()
	client.Wait()
	slices.Sort(times)
	return times
}

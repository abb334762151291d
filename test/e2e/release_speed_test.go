//go:build e2e

package e2e

import (
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// BenchmarkAgainstRelease reports the speed of this tree as a multiple of the newest release's. Two
// clusters of three take turns in short rounds, so that changes in the machine's speed affect both.
// Requests go to all peers in turn, as through a load balancer. A turn begins when the trackers have finished the
// last one, and cpu-ratio includes their work.
func BenchmarkAgainstRelease(b *testing.B) {
	pin := func(p *testPeer, n uint64) error {
		_, err := p.rest.Pin(p.t.Context(), inlineCid(p.t, 4, n), api.PinOptions{})
		return err
	}
	add := func(size int) func(*testPeer, uint64) error {
		return func(p *testPeer, n uint64) error {
			_, err := p.addBytes(p.t.Context(), numberedContent(n, size), api.NewAddParams())
			return err
		}
	}
	bulk := func(unpins ...bool) func(*testPeer, uint64) error {
		return func(p *testPeer, n uint64) error {
			var lines []api.BulkLine
			for _, unpin := range unpins {
				for i := range uint64(2000) {
					lines = append(lines, api.BulkLine{Cid: inlineCid(p.t, 5, n<<32+i), Unpin: unpin})
				}
			}
			for result, err := range p.rest.Bulk(p.t.Context(), slices.Values(lines), "") {
				if err != nil {
					return err
				} else if result.Err != nil {
					return result.Err
				}
			}
			return nil
		}
	}
	for _, work := range []workload{
		{"bulk/pin", 1, 3, bulk(false)}, {"bulk/pin-unpin", 1, 3, bulk(false, true)},
		{"pin/clients=1", 1, 150, pin}, {"pin/clients=64", 64, 2000, pin},
		{"add-16KiB/clients=1", 1, 30, add(16 << 10)}, {"add-16KiB/clients=16", 16, 240, add(16 << 10)},
		{"add-16MiB/clients=1", 1, 3, add(16 << 20)},
	} {
		b.Run(work.name, func(b *testing.B) {
			clusters := []*testCluster{newClusterOf(b, releaseProgram(b), 3, nil), newClusterOf(b, "", 3, nil)}
			work.compare(b, clusters)
		})
	}
}

// BenchmarkLeaderPinsAgainstRelease is like BenchmarkAgainstRelease for the work of BenchmarkSinglePins on three peers.
func BenchmarkLeaderPinsAgainstRelease(b *testing.B) {
	for name, cidOf := range map[string]func(testing.TB, uint64, uint64) api.Cid{"inline": inlineCid, "missing": rawCid} {
		b.Run(name, func(b *testing.B) {
			clusters := []*testCluster{newLargeCluster(b, releaseProgram(b), 3), newLargeCluster(b, "", 3)}
			leaderOf := map[*testPeer]*testPeer{}
			for _, c := range clusters {
				for _, p := range c.peers {
					leaderOf[p] = c.leader()
				}
			}
			workload{name, 64, 2000, func(p *testPeer, n uint64) error {
				_, err := leaderOf[p].rest.Pin(b.Context(), cidOf(b, 4, n), api.PinOptions{})
				return err
			}}.compare(b, clusters)
		})
	}
}

func numberedContent(n uint64, size int) []byte {
	var seed [32]byte
	binary.BigEndian.PutUint64(seed[:], n)
	content := make([]byte, size)
	_, _ = rand.NewChaCha8(seed).Read(content) // cannot fail
	return content
}

// BenchmarkFormsAgainstRelease is like BenchmarkAgainstRelease for adds and gateway reads of 16 MiB in each form of a pin.
func BenchmarkFormsAgainstRelease(b *testing.B) {
	const size = 16 << 20
	for name, form := range map[string]api.PinOptions{"whole": {}, "shards": {Shard: true}, "erasure": {Erasure: "2+1"}} {
		b.Run(name, func(b *testing.B) {
			settings, params := map[string]string{"CLUSTER_IPFS_READ_CACHE": "0"}, api.NewAddParams()
			params.Shard, params.Erasure, params.ReplicationFactorMin, params.ReplicationFactorMax = form.Shard, form.Erasure, 2, 2
			clusters := []*testCluster{newClusterOf(b, releaseProgram(b), 3, settings), newClusterOf(b, "", 3, settings)}
			var root api.Cid
			add := func(p *testPeer, n uint64) (err error) {
				root, err = p.addBytes(b.Context(), numberedContent(n, size), params)
				return err
			}
			read := func(p *testPeer, _ uint64) error {
				response, err := http.Get(p.gateway(root.String(), ""))
				if err != nil {
					return err
				}
				return discardBody(response, size)
			}
			for _, c := range clusters {
				if err := add(c.leader(), 0); err != nil {
					b.Fatal(err)
				}
			}
			for _, work := range []workload{{"read", 1, 3, read}, {"add", 1, 3, add}} {
				b.Run(work.name, func(b *testing.B) { work.compare(b, clusters) })
			}
		})
	}
}

// discardBody reads and closes a response, which must have the given size.
func discardBody(response *http.Response, size int) error {
	defer response.Body.Close()
	if n, err := io.Copy(io.Discard, response.Body); err != nil || n != int64(size) {
		return fmt.Errorf("%s: %d bytes, %v", response.Status, n, err)
	}
	return nil
}

// BenchmarkCatAgainstRelease is like BenchmarkAgainstRelease for the proxy's cat of one raw block of 256 KiB, of
// which every peer has a copy.
func BenchmarkCatAgainstRelease(b *testing.B) {
	content, params := make([]byte, 256<<10), api.NewAddParams()
	_, _ = rand.NewChaCha8([32]byte{}).Read(content) // cannot fail
	params.RawLeaves, params.ReplicationFactorMin, params.ReplicationFactorMax = true, 3, 3
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 16}}
	defer client.CloseIdleConnections()
	var root api.Cid
	cat := func(p *testPeer, _ uint64) error {
		response, err := client.Post(fmt.Sprintf("http://127.0.0.1:%d/api/v0/cat?arg=%s", p.ports.proxy, root), "", nil)
		if err != nil {
			return err
		}
		return discardBody(response, len(content))
	}
	for _, work := range []workload{{"clients=1", 1, 60, cat}, {"clients=16", 16, 120, cat}} {
		b.Run(work.name, func(b *testing.B) {
			clusters := []*testCluster{newClusterOf(b, releaseProgram(b), 3, nil), newClusterOf(b, "", 3, nil)}
			for _, c := range clusters {
				var err error
				if root, err = c.leader().addBytes(b.Context(), content, params); err != nil {
					b.Fatal(err)
				}
				c.awaitCopies(3)
			}
			work.compare(b, clusters)
		})
	}
}

// compare runs the workload on two clusters in turn, and reports the speed of the second as a multiple of the first's.
func (w workload) compare(b *testing.B, clusters []*testCluster) {
	ratios := make([]float64, 21)
	for round := range ratios {
		var took [2]time.Duration
		for turn, side := range []int{0, 1, 1, 0} {
			took[side] += w.run(clusters[side], uint64(2*round+turn/2))
			clusters[side].awaitIdle()
		}
		ratios[round] = float64(took[0]) / float64(took[1])
	}
	slices.Sort(ratios)
	b.ReportMetric(ratios[len(ratios)/4], "p25-ratio")
	b.ReportMetric(ratios[len(ratios)/2], "p50-ratio")
	b.ReportMetric(ratios[len(ratios)*3/4], "p75-ratio")
	b.ReportMetric(float64(clusters[0].cpuTime())/float64(clusters[1].cpuTime()), "cpu-ratio")
	b.ReportMetric(0, "ns/op")
}

// awaitIdle waits until the peers use at most a tenth of a core, or for ten seconds.
func (c *testCluster) awaitIdle() {
	const period = 100 * time.Millisecond
	for range 100 {
		before := c.cpuTime()
		if pause(c.t.Context(), period); c.cpuTime()-before <= period/10 {
			return
		}
	}
}

// workload is one round of requests. send makes the request with the number n.
type workload struct {
	name              string
	clients, requests uint64
	send              func(p *testPeer, n uint64) error
}

func (w workload) run(c *testCluster, round uint64) time.Duration {
	var sent atomic.Uint64
	var clients sync.WaitGroup
	began := time.Now()
	for range w.clients {
		clients.Go(func() {
			for n := sent.Add(1); n <= w.requests; n = sent.Add(1) {
				if err := w.send(c.peers[int(n)%len(c.peers)], round*w.requests+n); err != nil {
					c.t.Error(err)
					return
				}
			}
		})
	}
	clients.Wait()
	return time.Since(began)
}

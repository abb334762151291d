//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"mime/multipart"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// BenchmarkPinsOfLocalBlocks measures 4,000 pins from 64 clients until each has two complete copies. Each
// is of a 1 KiB block that only the peer that receives the request has. That is first the leader for
// all pins, and then each peer in turn.
func BenchmarkPinsOfLocalBlocks(b *testing.B) {
	const pins = 4000
	for _, n := range []int{3, 10, 20} {
		b.Run(fmt.Sprint("peers=", n), func(b *testing.B) {
			paired(b, func(b *testing.B, program string) {
				c, random := newLargeCluster(b, program, n), rand.NewChaCha8([32]byte{})
				c.leader().pinConcurrently(inlineCid, 1, time.Duration(n)*time.Second/2) // grows the heaps, as in measureWrites
				c.pinLocalBlocks(c.peers, pins/4, random)                                // opens the connections
				measure := func(b *testing.B, via ...*testPeer) {
					took, cpu := c.pinLocalBlocks(via, pins, random)
					b.ReportMetric(pins/took.Seconds(), "complete-pins/s")
					b.ReportMetric(cpu.Seconds()*1000/pins, "CPU-ms/pin")
					b.ReportMetric(0, "ns/op")
				}
				b.Run("via=one", func(b *testing.B) { measure(b, c.leader()) })
				b.Run("via=all", func(b *testing.B) { measure(b, c.peers...) })
			})
		})
	}
}

// pinLocalBlocks stores blocks on the peers in via and pins each through the peer that has it. It returns
// the time until all have two copies, and the CPU time of all peers meanwhile.
func (c *testCluster) pinLocalBlocks(via []*testPeer, pins int, random io.Reader) (took, cpu time.Duration) {
	stored := make([][]api.Cid, len(via))
	for i, p := range via {
		stored[i] = p.putRandomBlocks(pins/len(via)+1, random)
	}
	want := c.awaitCopies(0) + 2*pins
	cpu, began := c.cpuTime(), time.Now()
	workload{clients: 64, requests: uint64(pins), send: func(_ *testPeer, n uint64) error {
		at, i := int(n)%len(via), int(n)/len(via)
		_, err := via[at].rest.Pin(c.t.Context(), stored[at][i], api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2})
		return err
	}}.run(c, 0)
	c.awaitCopies(want)
	return time.Since(began), c.cpuTime() - cpu
}

// awaitCopies waits until the peers have at least want complete copies in all, and returns their number.
// It waits for one peer after another, so that polling costs little.
func (c *testCluster) awaitCopies(want int) (copies int) {
	for deadline := time.Now().Add(2 * time.Minute); ; copies = 0 {
		for _, p := range c.peers {
			eventually(c.t, time.Until(deadline), p.name+" has its pins", func(ctx context.Context) error {
				metrics, err := p.metrics(ctx)
				if err != nil {
					return err
				}
				pinned, allocated := metrics[`holdfast_tracker_pins{status="pinned"}`], metrics["holdfast_pinset_local_pins"]
				if pinned < allocated {
					return fmt.Errorf("%v of %v are complete", pinned, allocated)
				}
				copies += int(pinned)
				return nil
			})
		}
		if copies >= want {
			return copies
		}
	}
}

// putRandomBlocks stores n blocks of 1 KiB on this peer only.
func (p *testPeer) putRandomBlocks(n int, random io.Reader) (cids []api.Cid) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for i := range n {
		part, _ := form.CreateFormFile("file", fmt.Sprint(i)) // writes to memory cannot fail
		_, _ = io.CopyN(part, random, 1<<10)
	}
	_ = form.Close()
	response, err := http.Post(fmt.Sprintf("http://127.0.0.1:%d/api/v0/block/put", p.ports.proxy), form.FormDataContentType(), &body)
	if err == nil {
		err = kuboLines(response, func(line struct{ Key string }) error {
			c, err := api.DecodeCid(line.Key)
			cids = append(cids, c)
			return err
		})
	}
	if err != nil || len(cids) != n {
		p.t.Fatalf("%s stored %d of %d blocks: %v", p.name, len(cids), n, err)
	}
	return cids
}

// BenchmarkPinFromOutside pins a file of a Kubo outside the cluster, which the pin names as its origin. It
// reports the time until all copies are complete, and the bytes that the origin sent as a multiple of the size.
func BenchmarkPinFromOutside(b *testing.B) {
	const size = 512 << 20
	origin := startOutsideNode(b)
	root := origin.addRandom(size)
	for _, setup := range []struct {
		copies    int
		connected bool // the peers have dialled the origin for an earlier pin
	}{{2, false}, {2, true}, {3, true}} {
		b.Run(fmt.Sprintf("copies=%d,connected=%t", setup.copies, setup.connected), func(b *testing.B) {
			paired(b, func(b *testing.B, program string) {
				c := origin.newCluster(b, program, setup.connected, nil)
				sent, cpu := origin.sent(), c.cpuTime()
				b.ReportMetric(origin.timePin(c, root, setup.copies).Seconds(), "s")
				b.ReportMetric((c.cpuTime() - cpu).Seconds(), "peers-CPU-s")
				b.ReportMetric(float64(origin.sent()-sent)/size, "origin-sent/size")
				b.ReportMetric(0, "ns/op")
			})
		})
	}
}

// BenchmarkTreeFromOutside pins Go's source tree from an outside Kubo, just after a file of 512 MiB. It reports the
// time until both copies are complete, and the wants that bitswap has failed to cancel. A stall shows only in some runs.
func BenchmarkTreeFromOutside(b *testing.B) {
	origin := startOutsideNode(b)
	file := origin.addRandom(512 << 20)
	tree, err := api.DecodeCid(origin.run(nil, "add", "--quieter", "--pin=false", "--recursive", "--cid-version=1", goSource(b)))
	if err != nil {
		b.Fatal(err)
	}
	paired(b, func(b *testing.B, program string) {
		c, wants := origin.newCluster(b, program, false, nil), 0
		b.ReportMetric(origin.timePin(c, file, 2).Seconds(), "file-s")
		b.ReportMetric(origin.timePin(c, tree, 2).Seconds(), "tree-s")
		for _, p := range c.peers {
			response, err := p.kubo(b.Context(), "bitswap/wantlist")
			if err == nil {
				err = kuboLines(response, func(list struct{ Keys []struct{} }) error { wants += len(list.Keys); return nil })
			}
			if err != nil {
				b.Fatal(err)
			}
		}
		b.ReportMetric(float64(wants), "wants-left")
		b.ReportMetric(0, "ns/op")
	})
}

// BenchmarkSmallPinFromOutside reports the median time until a small file of a connected origin has two copies.
func BenchmarkSmallPinFromOutside(b *testing.B) {
	origin := startOutsideNode(b)
	files := map[int][]api.Cid{1: nil, 1024: nil} // by size in KiB
	for size := range files {
		for range 15 {
			files[size] = append(files[size], origin.addRandom(size<<10))
		}
	}
	paired(b, func(b *testing.B, program string) {
		c := origin.newCluster(b, program, true, nil)
		for size, roots := range files {
			var times []time.Duration
			for _, root := range roots {
				times = append(times, origin.timePin(c, root, 2))
			}
			slices.Sort(times)
			b.ReportMetric(times[len(times)/2].Seconds()*1000, fmt.Sprintf("%dKiB-p50-ms", size))
		}
		b.ReportMetric(0, "ns/op")
	})
}

// timePin pins content of the node and returns the time until all copies are complete.
func (o *outsideNode) timePin(c *testCluster, root api.Cid, copies int) time.Duration {
	began := time.Now()
	for _, p := range o.pin(c, root, copies) {
		for {
			info, err := p.status(c.t.Context(), root)
			if err == nil && info.Status == api.StatusPinned {
				break
			}
			if time.Since(began) > time.Minute {
				c.t.Fatalf("%s: %+v, %v", p.name, info, err)
			}
			pause(c.t.Context(), time.Millisecond+time.Since(began)/100)
		}
	}
	return time.Since(began)
}

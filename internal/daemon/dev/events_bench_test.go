package dev

import (
	"context"
	"flag"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/util/heaptuner"
)

var (
	benchPairs       = flag.Int("pairs", 5, "pairs of measurements in the benchmarks of events")
	benchBulkPins    = flag.Uint64("bulk-pins", 100_000, "pins in each measurement of BenchmarkEventsBulk")
	benchSubscribers = flag.Int("subscribers", 1000, "subscribers in BenchmarkEventsSubscribers")
	benchPhase       = flag.Duration("phase", 3*time.Second, "length of each measurement of BenchmarkEventsSubscribers")
)

func threePeers(b *testing.B, opts Options) []Peer {
	opts.Peers, opts.Dir, opts.Shift, opts.Environment = 3, b.TempDir(), freeShift(b, 3), func(string) (string, bool) { return "", false }
	return runPeers(b, opts)
}

// costPercent returns the median, over pairs of rates, of how much lower the second is than the first.
func costPercent(without, with []float64) float64 {
	costs := make([]float64, len(with))
	for i := range costs {
		costs[i] = 100 * (1 - with[i]/without[i])
	}
	slices.Sort(costs)
	return costs[len(costs)/2]
}

// BenchmarkEventsBulk compares a bulk write on three peers with and without events, which the command version
// before theirs does not record. Each measurement has a new cluster. The goal is a cost of at most 10%.
//
//	go test ./internal/daemon/dev -run '^$' -bench EventsBulk -benchtime 1x
func BenchmarkEventsBulk(b *testing.B) {
	b.Cleanup(heaptuner.Start(3 * heaptuner.PeerHeadroom))
	rates := map[string][]float64{}
	for range *benchPairs {
		for i, name := range []string{"without", "with"} {
			b.Run(name, func(b *testing.B) {
				p := threePeers(b, Options{commandVersion: api.EventsSince - 1 + uint32(i)})[0]
				c := newTenant(b, p, api.DefaultNamespace, api.NamespaceChange{})
				if _, err := collect(c.Events(b.Context(), api.EventQuery{NoFollow: true})); (err == nil) != (name == "with") {
					b.Fatalf("events of the cluster %s them: %v", name, err)
				}
				begun := time.Now()
				c.pinMany(multihash.SHA2_256, 0, *benchBulkPins)
				rate := float64(*benchBulkPins) / time.Since(begun).Seconds()
				rates[name] = append(rates[name], rate)
				b.ReportMetric(rate, "pins/s")
				b.ReportMetric(0, "ns/op")
			})
		}
	}
	b.Run("median", func(b *testing.B) {
		b.ReportMetric(costPercent(rates["without"], rates["with"]), "cost-%")
		b.ReportMetric(0, "ns/op")
	})
}

// BenchmarkEventsSubscribers compares single pins from one client on three peers with and without subscribers.
// The pins complete, so each has two events. The subscribers run in this process, are spread over the peers,
// and either receive every event or wait for a CID of their own. The goal is a cost of at most 20%. It needs
// an open file limit of 16,384.
//
//	go test ./internal/daemon/dev -run '^$' -bench EventsSubscribers -benchtime 1x
func BenchmarkEventsSubscribers(b *testing.B) {
	b.Cleanup(heaptuner.Start(3 * heaptuner.PeerHeadroom))
	peers := threePeers(b, Options{allFiles: true})
	c, key := must(client.New(client.Config{Addrs: []string{peers[0].REST}}))(b), uint64(0)
	measure := func(subscribers int, query func(i int) string) float64 {
		stop := subscribeMany(b, peers, subscribers, query)
		defer stop()
		runtime.GC() // of what connecting and the last measurement left
		first, begun := key, time.Now()
		for ; time.Since(begun) < *benchPhase; key++ {
			must(c.Pin(b.Context(), rawCid(b, multihash.IDENTITY, key), api.PinOptions{}))(b)
		}
		return float64(key-first) / time.Since(begun).Seconds()
	}
	var none, all, own []float64
	measure(0, nil) // warms up
	for range *benchPairs {
		all = append(all, measure(*benchSubscribers, func(int) string { return "" }))
		none = append(none, measure(0, nil))
		own = append(own, measure(*benchSubscribers, func(i int) string { return "cid=" + rawCid(b, multihash.IDENTITY, key+uint64(i)).String() }))
	}
	b.ReportMetric(slices.Max(none), "pins/s")
	b.ReportMetric(costPercent(none, all), "all-events-cost-%")
	b.ReportMetric(costPercent(none, own), "own-cid-cost-%")
	b.ReportMetric(0, "ns/op")
}

// subscribeMany opens streams of events and reads them until stop is called.
func subscribeMany(b *testing.B, peers []Peer, count int, query func(i int) string) (stop func()) {
	ctx, cancel := context.WithCancel(b.Context())
	var readers sync.WaitGroup
	for i := range count {
		_, host, err := manet.DialArgs(multiaddr.StringCast(peers[i%len(peers)].REST))
		url := "http://" + must(host, err)(b) + "/events?" + query(i)
		response := must(http.DefaultClient.Do(must(http.NewRequestWithContext(ctx, "GET", url, nil))(b)))(b)
		if !strings.HasPrefix(response.Status, "200") {
			b.Fatalf("subscriber %d: %s", i, response.Status)
		}
		readers.Go(func() {
			defer response.Body.Close()
			var err error
			for buffer := make([]byte, 64<<10); err == nil; { // io.Discard reads only 8 KiB at a time
				_, err = response.Body.Read(buffer)
			}
			if ctx.Err() == nil {
				b.Errorf("the stream of subscriber %d ended: %v", i, err)
			}
		})
	}
	return func() { cancel(); readers.Wait() }
}

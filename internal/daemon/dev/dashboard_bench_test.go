package dev

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/heaptuner"
)

var dashboardPins = flag.Uint64("dashboard-pins", 10_000, "pins in BenchmarkDashboard")

// BenchmarkDashboard loads pages from a peer with many pins, and reports the median time and the size
// of each. Run it alone:
//
//	go test ./internal/daemon/dev -run '^$' -bench Dashboard -benchtime 1x -dashboard-pins 1000000
func BenchmarkDashboard(b *testing.B) {
	b.Cleanup(heaptuner.Start(heaptuner.PeerHeadroom)) // as in 'cluster-service daemon'
	p := startPeers(b, 1, freeShift(b, 1))[0]
	c, n := connectAs(b, p, api.Token{}), *dashboardPins
	lines := func(yield func(api.BulkLine) bool) {
		for i := range n {
			options := api.PinOptions{Name: fmt.Sprintf("backups/%02d/%d", i%20, i), Metadata: map[string]string{"shard": fmt.Sprint(i % 100)}}
			if !yield(api.BulkLine{Cid: rawCid(b, multihash.IDENTITY, i), Options: options}) {
				return
			}
		}
	}
	for result, err := range c.Bulk(b.Context(), lines, "") {
		if must(result, err)(b).Err != nil {
			b.Fatal(result.Err)
		}
	}
	waitNone(b, c.Client, api.StatusQuery{Filter: api.StatusQueued | api.StatusPinning})

	last := rawCid(b, multihash.IDENTITY, n-1).String()
	for _, page := range []struct{ name, path, has string }{
		{"overview", "", `id="stat-pins"`},
		{"pins", "pins", `id="results"`},
		{"search-all", "pins?q=backups/", `id="results"`},
		// At a million pins this is the slowest prefix: its 50,000 matches are read from the index and sorted.
		{"search-twentieth", "pins?by=prefix&q=backups/07/", `id="results"`},
		{"search-one", fmt.Sprintf("pins?by=prefix&q=backups/%02d/%d", (n-1)%20, n-1), last},
		{"search-none", "pins?q=missing", `id="search"`},
		{"search-metadata", "pins?by=meta&q=shard%3D7", `id="results"`},
		{"search-cid", "pins?q=" + last, `id="results"`},
		{"sort-time", "pins?order=oldest", `id="results"`},
		{"sort-size", "pins?order=largest", `id="results"`},
		{"audit", "audit", `id="records"`},
	} {
		b.Run(page.name, func(b *testing.B) {
			var body []byte
			b.ReportMetric(medianMillis(func(int) {
				response := must(http.Get(p.Dashboard + page.path))(b)
				defer response.Body.Close()
				if body = must(io.ReadAll(response.Body))(b); response.StatusCode != http.StatusOK || !bytes.Contains(body, []byte(page.has)) {
					b.Fatalf("%s: %s", response.Status, body)
				}
			}), "ms")
			b.ReportMetric(float64(len(body)), "page-bytes")
			b.ReportMetric(0, "ns/op")
		})
	}
}

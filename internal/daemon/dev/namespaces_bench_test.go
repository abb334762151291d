package dev

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/heaptuner"
)

var (
	benchNamespaces = flag.Uint64("namespaces", 20, "namespaces in BenchmarkNamespaces")
	benchClaims     = flag.Uint64("claims", 10_000, "complete claims in BenchmarkNamespaces, spread evenly over the namespaces")
	benchQueued     = flag.Uint64("queued", 10_000, "unfetchable pins of the heavy namespace in BenchmarkNamespaces")
	benchSamples    = flag.Int("samples", 51, "requests per median in BenchmarkNamespaces")
)

// BenchmarkNamespaces measures one peer with many namespaces. Run it alone, with -benchtime 1x:
//
//	go test ./internal/daemon/dev -run '^$' -bench Namespaces -benchtime 1x -timeout 2h -namespaces 1000 -claims 1000000 -queued 1000000
//
// Times are medians. The resident memory is that of the test process, and so includes the client's.
func BenchmarkNamespaces(b *testing.B) {
	b.Cleanup(heaptuner.Start(heaptuner.PeerHeadroom)) // as in 'cluster-service daemon'
	p := startPeers(b, 1, freeShift(b, 1))[0]
	light, heavy := newTenant(b, p, "light", api.NamespaceChange{}), newTenant(b, p, "heavy", api.NamespaceChange{})
	admin, each, begun := connectAs(b, p, api.Token{}), *benchClaims / *benchNamespaces, time.Now()
	var small tenant
	for i := range *benchNamespaces {
		small = newTenant(b, p, fmt.Sprint("customer-", i), api.NamespaceChange{})
		small.pinMany(multihash.IDENTITY, i*each, each)
	}
	for slices.ContainsFunc(must(collect(admin.Namespaces(b.Context())))(b), func(n api.Namespace) bool { return n.Usage.Pending > 0 }) {
		backoff.Sleep(b.Context(), time.Second)
	}
	b.ReportMetric(time.Since(begun).Seconds(), "load-s")

	small.Client = small.Reading(api.ReadPoint{}) // the default, without a round through the log
	b.ReportMetric(medianMillis(func(int) { must(small.UsageReport(b.Context(), small.token.Namespace, time.Time{}))(b) }), "usage-ms")
	b.ReportMetric(medianMillis(func(int) { must(collect(small.Allocations(b.Context(), api.PinFilter{Limit: 100})))(b) }), "page-ms")
	b.ReportMetric(medianMillis(func(int) { must(collect(small.StatusAll(b.Context(), api.StatusQuery{Limit: 100})))(b) }), "status-page-ms")
	b.ReportMetric(medianMillis(func(int) { small.pinning(200, "GET", "", "") }), "pinsvc-page-ms")
	b.ReportMetric(residentMiB(b, "VmRSS"), "rss-MiB")
	b.ReportMetric(residentMiB(b, "VmHWM"), "peak-MiB")

	alone := light.timeToPinned("alone")
	heavy.pinMany(multihash.SHA2_256, 0, *benchQueued)
	contended := light.timeToPinned("contended")
	b.ReportMetric(alone, "pin-alone-ms")
	b.ReportMetric(contended, "pin-contended-ms")
	b.ReportMetric(contended/alone, "pin-ratio")
	b.ReportMetric(medianMillis(func(int) { small.pinning(200, "GET", "", "") }), "pinsvc-page-contended-ms")
	b.ReportMetric(residentMiB(b, "VmRSS"), "rss-queued-MiB")
	b.ReportMetric(0, "ns/op")
}

// pinMany pins n CIDs of rawCid in one bulk write.
func (c tenant) pinMany(hash, first, n uint64) {
	lines := func(yield func(api.BulkLine) bool) {
		for i := uint64(0); i < n && yield(api.BulkLine{Line: int(i) + 1, Cid: rawCid(c.t, hash, first+i)}); i++ {
		}
	}
	for result, err := range c.Bulk(c.t.Context(), lines, "") {
		if must(result, err)(c.t).Err != nil {
			c.t.Fatal(result.Err)
		}
	}
}

// timeToPinned returns the median time from pinning a small file that the node has until it is pinned.
func (c tenant) timeToPinned(label string) float64 {
	var ids []api.Cid
	for i := range *benchSamples {
		ids = append(ids, c.store(fmt.Sprintf("%d: a file of a few blocks, pinned %s", i, label)))
	}
	return medianMillis(func(i int) { c.pinAndWait(ids[i], api.PinOptions{}) })
}

func medianMillis(run func(sample int)) float64 {
	took := make([]time.Duration, *benchSamples)
	for i := range took {
		begun := time.Now()
		run(i)
		took[i] = time.Since(begun)
	}
	slices.Sort(took)
	return took[len(took)/2].Seconds() * 1000
}

// residentMiB reads a field of the process's memory statistics. It returns 0 except on Linux.
func residentMiB(b *testing.B, field string) (size float64) {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return 0
	}
	_, value, _ := strings.Cut(string(status), field+":")
	must(fmt.Sscan(value, &size))(b)
	return size / 1024
}

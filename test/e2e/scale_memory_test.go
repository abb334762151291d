//go:build e2e

package e2e

import (
	"testing"
	"time"
)

// BenchmarkMemory writes LARGE_PINS pins (default a million) in bulk to one peer. It reports the
// resident memory right after that and 30 s later, and the disk space per pin. No node has the
// content, so the peer keeps searching for it.
func BenchmarkMemory(b *testing.B) {
	pins := envNumber(b, "LARGE_PINS", 1_000_000)
	paired(b, func(b *testing.B, program string) {
		p := newClusterOf(b, program, 1, nil).peers[0]
		b.ReportMetric(float64(p.rss()>>20), "empty-MiB")
		p.fillWith(pins)
		b.ReportMetric(float64(p.rss()>>20), "filled-MiB")
		pause(b.Context(), 30*time.Second)
		b.ReportMetric(float64(p.rss()>>20), "settled-MiB")
		b.ReportMetric(float64(dirSize(p.dir))/float64(pins), "disk-B/pin")
		b.ReportMetric(0, "ns/op")
	})
}

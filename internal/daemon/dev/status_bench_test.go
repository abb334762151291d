package dev

import (
	"io"
	"net/http"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// BenchmarkStatusList lists the statuses of all pins on three peers, as GET /pins does. An
// operation is one pin.
func BenchmarkStatusList(b *testing.B) {
	c := startCluster(b, 3)
	bulkOf(b, c, func(key uint64) api.BulkLine { return api.BulkLine{Cid: inlineCid(b, key)} })
	waitNone(b, c, api.StatusQuery{Filter: api.StatusQueued | api.StatusPinning})
	b.ResetTimer()
	used := cpuTimer(b)
	response, err := http.Get("http://127.0.0.1:9094/pins")
	if err != nil {
		b.Fatal(err)
	}
	defer response.Body.Close()
	size, err := io.Copy(io.Discard, response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		b.Fatal(response.Status, err)
	}
	perSecond(b, used())
	b.ReportMetric(float64(size)/float64(b.N), "bytes/pin")
}

package dev

import (
	"encoding/binary"
	"flag"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

var aloneFor = flag.Duration("alone", 10*time.Second, "length of the baseline measurement of the PinDuring benchmarks")

// inlineCid returns an identity CID, which every peer can pin.
func inlineCid(b *testing.B, key uint64) api.Cid {
	digest, err := multihash.Sum(binary.BigEndian.AppendUint64(nil, key), multihash.IDENTITY, -1)
	if err != nil {
		b.Error(err)
	}
	return api.NewCid(cid.NewCidV1(cid.Raw, digest))
}

// pinLoad is 64 clients that pin continuously, as in BenchmarkPin.
type pinLoad struct {
	last    atomic.Uint64 // key
	enough  atomic.Bool
	pinning sync.WaitGroup
}

func startPinLoad(b *testing.B, c *client.Client, of func(*testing.B, uint64) api.Cid) *pinLoad {
	a := &pinLoad{}
	a.pinning.Go(func() {
		pinFrom(b, 64, pinning(b, c, of, api.PinOptions{}), func(key uint64) bool { a.last.Store(key); return !a.enough.Load() })
	})
	return a
}

// during returns the pin rate while a function runs.
func (a *pinLoad) during(what func()) (rate, seconds float64) {
	began, first := time.Now(), a.last.Load()
	what()
	seconds = time.Since(began).Seconds()
	return float64(a.last.Load()-first) / seconds, seconds
}

func (a *pinLoad) end() {
	a.enough.Store(true)
	a.pinning.Wait()
}

// BenchmarkPinDuringUnpin measures the pin rate of 64 clients alone, during a bulk unpin of b.N
// pins, and until the first peer's node has released them all.
func BenchmarkPinDuringUnpin(b *testing.B) {
	c := startCluster(b, 3)
	bulkOf(b, c, func(key uint64) api.BulkLine { return api.BulkLine{Cid: inlineCid(b, key)} })
	waitNone(b, c, api.StatusQuery{Filter: api.StatusQueued | api.StatusPinning, Local: true})

	others := startPinLoad(b, c, missingCid)
	alone, _ := others.during(func() { backoff.Sleep(b.Context(), *aloneFor) })
	b.ResetTimer()
	unpin, unpinFor := others.during(func() {
		bulkOf(b, c, func(key uint64) api.BulkLine { return api.BulkLine{Cid: inlineCid(b, key), Unpin: true} })
	})
	b.StopTimer()
	release, releaseFor := others.during(func() {
		waitNone(b, c, api.StatusQuery{Filter: api.StatusUnpinQueued | api.StatusUnpinning, Local: true})
	})
	others.end()
	b.ReportMetric(alone, "alone-pins/s")
	b.ReportMetric(unpin, "unpin-pins/s")
	b.ReportMetric(release, "release-pins/s")
	b.ReportMetric(100*unpin/alone, "unpin-%")
	b.ReportMetric(100*release/alone, "release-%")
	b.ReportMetric(unpinFor, "unpin-s")
	b.ReportMetric(releaseFor, "release-s")
}

// waitNone waits until no pin matches a status query.
func waitNone(b *testing.B, c *client.Client, query api.StatusQuery) {
	query.Limit = 1
	for some := true; some; {
		some = false
		for _, err := range c.StatusAll(b.Context(), query) {
			if err != nil {
				b.Error(err)
				return
			}
			some = backoff.Sleep(b.Context(), 50*time.Millisecond)
		}
	}
}

package dev

import (
	"encoding/binary"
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

// aloneFor is how long single pins are counted while nothing else goes on.
const aloneFor = 10 * time.Second

// inside is a CID that holds its own content, so every peer can pin it.
func inside(b *testing.B, key uint64) api.Cid {
	digest, err := multihash.Sum(binary.BigEndian.AppendUint64(nil, key), multihash.IDENTITY, -1)
	if err != nil {
		b.Error(err)
	}
	return api.NewCid(cid.NewCidV1(cid.Raw, digest))
}

// always are 64 clients that pin one by one, as BenchmarkPin does, until they are told to
// end.
type always struct {
	last    atomic.Uint64 // key
	enough  atomic.Bool
	pinning sync.WaitGroup
}

func pinAlways(b *testing.B, c *client.Client, of func(*testing.B, uint64) api.Cid) *always {
	a := &always{}
	a.pinning.Go(func() {
		pinFrom(b, 64, pinning(b, c, of, api.PinOptions{}), func(key uint64) bool { a.last.Store(key); return !a.enough.Load() })
	})
	return a
}

// during tells how many pins are made in a second while something is done.
func (a *always) during(what func()) (rate, seconds float64) {
	began, first := time.Now(), a.last.Load()
	what()
	seconds = time.Since(began).Seconds()
	return float64(a.last.Load()-first) / seconds, seconds
}

func (a *always) end() {
	a.enough.Store(true)
	a.pinning.Wait()
}

// BenchmarkPinDuringUnpin has 64 clients pin one by one, as BenchmarkPin does:
// alone, while b.N pins that three peers have are unpinned in one bulk write, and
// until the first peer's node has let go of all of these. It tells the rate of
// each time, and what share the others have of the first.
func BenchmarkPinDuringUnpin(b *testing.B) {
	c := startCluster(b, 3)
	bulkOf(b, c, func(key uint64) api.BulkLine { return api.BulkLine{Cid: inside(b, key)} })
	none(b, c, api.StatusQuery{Filter: api.StatusQueued | api.StatusPinning, Local: true})

	others := pinAlways(b, c, madeUp)
	alone, _ := others.during(func() { backoff.Sleep(b.Context(), aloneFor) })
	b.ResetTimer()
	unpin, unpinFor := others.during(func() {
		bulkOf(b, c, func(key uint64) api.BulkLine { return api.BulkLine{Cid: inside(b, key), Unpin: true} })
	})
	b.StopTimer()
	release, releaseFor := others.during(func() { none(b, c, api.StatusQuery{Filter: api.StatusUnpinQueued | api.StatusUnpinning, Local: true}) })
	others.end()
	b.ReportMetric(alone, "alone-pins/s")
	b.ReportMetric(unpin, "unpin-pins/s")
	b.ReportMetric(release, "release-pins/s")
	b.ReportMetric(100*unpin/alone, "unpin-%")
	b.ReportMetric(100*release/alone, "release-%")
	b.ReportMetric(unpinFor, "unpin-s")
	b.ReportMetric(releaseFor, "release-s")
}

// none waits until nothing has a status that is asked for.
func none(b *testing.B, c *client.Client, query api.StatusQuery) {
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

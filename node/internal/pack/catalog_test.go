package pack

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// BenchmarkOpen measures what a start does for its packs, and the memory that each keeps.
func BenchmarkOpen(b *testing.B) {
	for _, packs := range []int{250_000, 1_500_000} {
		b.Run(fmt.Sprint(packs), func(b *testing.B) {
			must := func(err error) {
				if err != nil {
					b.Fatal(err)
				}
			}
			heap := func() float64 {
				var stats runtime.MemStats
				runtime.GC()
				runtime.GC()
				runtime.ReadMemStats(&stats)
				return float64(stats.HeapAlloc)
			}
			index, err := pebble.Open(b.TempDir(), &pebble.Options{Logger: quiet{}})
			must(err)
			defer index.Close()
			disks, err := diskset.Load(vfs.NewMem(), "/", packsDir)
			must(err)
			batch, numbers := index.NewBatch(), rand.NewPCG(1, 1)
			for range packs {
				must(recordFile(batch, &file{number: numbers.Uint64(), on: disks.Own()}, FileBytes))
			}
			must(errors.Join(batch.Set([]byte(IndexPrefix), nil, nil), batch.Commit(pebble.Sync), batch.Close(), index.Flush()))
			var s *Store
			for b.Loop() {
				s, err = Open(disks, index, FileBytes)
				must(err)
				_, err = s.FindMissing()
				must(err)
			}
			with := heap()
			s.sealed = nil
			b.ReportMetric((with-heap())/float64(packs), "B/pack")
			must(s.Close())
		})
	}
}

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// BenchmarkOneDisk adds and reads a file of BENCH_BYTES on single peers, with default settings and with one
// disk in ipfs.disks, and reports their median speeds as multiples of the first peer's. That peer runs
// the last release with default settings if RELEASE is set, and otherwise this tree. The peers
// take turns in BENCH_ROUNDS rounds.
func BenchmarkOneDisk(b *testing.B) {
	baseline, program := "tree", ""
	if os.Getenv("RELEASE") != "" {
		baseline, program = "release", releaseProgram(b)
	}
	b.Run("baseline="+baseline, func(b *testing.B) {
		sides := []diskSide{{name: "baseline", program: program}, {name: "default"}, {name: "listed", listed: true}}
		content := make([]byte, envNumber(b, "BENCH_BYTES", 256<<20))
		_, _ = rand.NewChaCha8([32]byte{}).Read(content) // cannot fail
		samples := map[string][]float64{}                // by unit
		record := func(unit string, value float64) { samples[unit] = append(samples[unit], value) }
		for round := range int(envNumber(b, "BENCH_ROUNDS", 3)) {
			add, read := make([]float64, len(sides)), make([]float64, len(sides))
			for turn := range sides {
				i := (round + turn) % len(sides)
				add[i], read[i] = sides[i].measure(b, content)
			}
			record("add-baseline-MB/s", add[0])
			record("read-baseline-MB/s", read[0])
			for i := 1; i < len(sides); i++ {
				record("add-"+sides[i].name+"-ratio", add[i]/add[0])
				record("read-"+sides[i].name+"-ratio", read[i]/read[0])
			}
		}
		for unit, values := range samples {
			slices.Sort(values)
			b.ReportMetric(values[len(values)/2], unit)
			b.Logf("%s: quartiles %.2f and %.2f", unit, values[len(values)/4], values[len(values)*3/4])
		}
		b.ReportMetric(0, "ns/op")
	})
}

// diskSide is one of the configurations that BenchmarkOneDisk compares.
type diskSide struct {
	name, program string
	listed        bool
}

// measure returns the speeds in MB/s of an add and of a read through the gateway. It
// uses a new peer and then removes it, so that the rounds do not fill the disk or the page cache.
func (s diskSide) measure(b *testing.B, content []byte) (add, read float64) {
	disk, settings := b.TempDir(), map[string]string{}
	defer os.RemoveAll(disk)
	if s.listed {
		settings["CLUSTER_IPFS_DISKS"] = disk
	}
	p := newClusterOf(b, s.program, 1, settings).peers[0]
	speed := func(began time.Time) float64 { return float64(len(content)) / 1e6 / time.Since(began).Seconds() }
	began := time.Now()
	root, err := p.addBytes(b.Context(), content, api.NewAddParams())
	if add = speed(began); err != nil {
		b.Fatal(s.name, err)
	}
	eventually(b, startTime, "the pin", func(ctx context.Context) error {
		if status, err := p.status(ctx, root); err != nil || status.Status != api.StatusPinned {
			return fmt.Errorf("%s: %s, %v", s.name, status.Status, err)
		}
		return nil
	})
	began = time.Now()
	body := p.openRead(b.Context(), "gateway", root)
	defer body.Close()
	n, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, body, make([]byte, 1<<20)) // see BenchmarkRead
	if read = speed(began); err != nil || n != int64(len(content)) {
		b.Fatalf("%s: read %d bytes, %v", s.name, n, err)
	}
	p.kill()
	if err := os.RemoveAll(p.dir); err != nil {
		b.Fatal(err)
	}
	return add, read
}

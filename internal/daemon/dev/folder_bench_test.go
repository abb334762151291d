package dev

import (
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// BenchmarkFolder adds directories of 10,000 4-KiB files (fewer with BENCH_BYTES) with two
// replicas, as 'cluster-ctl add -r' does. CPU time covers the client and three peers.
func BenchmarkFolder(b *testing.B) {
	const size = 4 << 10
	count := min(benchBytes(b)/size, 10_000)
	c := startCluster(b, 3)
	params := api.NewAddParams()
	params.ReplicationFactorMin, params.ReplicationFactorMax = 2, 2
	var took, used time.Duration
	for i := 0; b.Loop(); i++ {
		b.StopTimer()
		dir := filepath.Join(b.TempDir(), "folder")
		writeFiles(b, dir, io.LimitReader(rand.NewChaCha8([32]byte{byte(i), byte(i >> 8)}), count*size), size)
		b.StartTimer()
		began, cpu := time.Now(), cpuTimer(b)
		err := c.AddPaths(b.Context(), client.Files{Paths: []string{dir}, Recursive: true}, params, func(api.AddedOutput) error { return nil })
		if err != nil {
			b.Fatal(err)
		}
		took, used = took+time.Since(began), used+cpu()
	}
	files := float64(count) * float64(b.N)
	b.ReportMetric(files/took.Seconds(), "files/s")
	b.ReportMetric(float64(used.Nanoseconds())/files, "cpu-ns/file")
}

// writeFiles splits the input into files of the given size.
func writeFiles(b *testing.B, dir string, from io.Reader, size int64) {
	if err := os.Mkdir(dir, 0o700); err != nil {
		b.Fatal(err)
	}
	for i := 0; ; i++ {
		data, err := io.ReadAll(io.LimitReader(from, size))
		if err != nil {
			b.Fatal(err)
		}
		if len(data) == 0 {
			return
		}
		if err := os.WriteFile(filepath.Join(dir, strconv.Itoa(i)), data, 0o600); err != nil {
			b.Fatal(err)
		}
	}
}

package main

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/dev"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
)

// exportOf writes an export of b.N pins. With varied, each pin has its own name and creation time,
// so that the keys of those indexes arrive unsorted.
func exportOf(b *testing.B, path string, varied bool) {
	file, err := os.Create(path)
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	buffered := bufio.NewWriter(file)
	out := backup.NewWriter(buffered)
	for i := range b.N {
		digest := sha256.Sum256(binary.BigEndian.AppendUint64(nil, uint64(i)))
		binary.BigEndian.PutUint64(digest[:], uint64(i)*(math.MaxUint64/uint64(b.N))) // exports are in this order
		hash, err := multihash.Encode(digest[:], multihash.SHA2_256)
		if err != nil {
			b.Fatal(err)
		}
		pin := api.Pin{Cid: api.NewCid(cid.NewCidV1(cid.Raw, hash)), Type: api.TypeData, MaxDepth: api.ModeRecursive.MaxDepth(), Timestamp: time.Unix(1_600_000_000, 0).UTC(),
			PinOptions: api.PinOptions{Name: "example", Mode: api.ModeRecursive, ReplicationFactorMin: 1, ReplicationFactorMax: 2}}
		if varied {
			pin.Name = fmt.Sprintf("customer%d/file-%x.jpg", binary.BigEndian.Uint16(digest[8:])%1000, digest[10:14])
			pin.Timestamp = pin.Timestamp.Add(time.Duration(binary.BigEndian.Uint32(digest[14:])%1e8) * time.Second)
		}
		if err := out.Write(pin); err != nil {
			b.Fatal(err)
		}
	}
	if err := out.End(); err != nil {
		b.Fatal(err)
	}
	if err := buffered.Flush(); err != nil {
		b.Fatal(err)
	}
}

// BenchmarkImport measures the import of an export into three in-process peers. It uses the ports of 'dev'.
func BenchmarkImport(b *testing.B) {
	b.Run("alike", func(b *testing.B) { benchmarkImport(b, false) })
	b.Run("varied", func(b *testing.B) { benchmarkImport(b, true) })
}

func benchmarkImport(b *testing.B, varied bool) {
	dir := b.TempDir()
	file := filepath.Join(dir, "pins.ndjson")
	exportOf(b, file, varied)
	none := environment{lookup: func(string) (string, bool) { return "", false }}
	defer none.tuneGC(3)()
	cluster, err := dev.New(dev.Options{Peers: 3, Dir: dir, Environment: none.lookup})
	if err != nil {
		b.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ready, done := make(chan string, 1), make(chan error, 1)
	go func() { done <- cluster.Run(ctx, func(peers []dev.Peer) { ready <- peers[0].Dir }) }()
	select {
	case peer := <-ready:
		paced := environment{lookup: func(name string) (string, bool) { return "", name == "GOGC" }}
		p := program{streams{strings.NewReader(""), io.Discard, io.Discard}, paced}
		b.ResetTimer()
		if err := p.run(b.Context(), []string{"cluster-service", "state", "import", "--dir", peer, file}); err != nil {
			b.Error(err)
		}
		b.StopTimer()
		b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "pins/s")
	case err := <-done:
		b.Fatal(err)
	}
	cancel()
	if err := <-done; err != nil {
		b.Error(err)
	}
}

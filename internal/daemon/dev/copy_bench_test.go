package dev

import (
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/swarm"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// BenchmarkCopy measures replicating a pin to a second peer. It compares that with sending the same
// bytes unverified over one stream, both into a synced file and discarded. It uses the ports of 'dev'.
func BenchmarkCopy(b *testing.B) {
	size := benchBytes(b)
	c := startCluster(b, 3)
	from, to := swarmHost(b), swarmHost(b)
	b.SetBytes(size)
	var used, streamed, copied time.Duration
	for i := uint64(0); b.Loop(); i++ {
		b.StopTimer()
		root := add(b, c, i, size, 1)
		streamed += stream(b, from, to, size, io.Discard)
		copied += copyFile(b, from, to, size)
		since := cpuTimer(b)
		b.StartTimer()
		if _, err := c.Pin(b.Context(), root, api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2}); err != nil {
			b.Fatal(err)
		}
		if _, err := c.WaitFor(b.Context(), root, api.StatusPinned, 2, 20*time.Millisecond); err != nil {
			b.Fatal(err)
		}
		used += since()
	}
	b.ReportMetric(float64(used.Nanoseconds())/float64(b.N), "cpu-ns/op")
	b.ReportMetric(copied.Seconds()/b.Elapsed().Seconds(), "of-copy")
	b.ReportMetric(streamed.Seconds()/b.Elapsed().Seconds(), "of-stream")
}

// copyFile times stream into a file, including the sync.
func copyFile(b *testing.B, from, to host.Host, size int64) time.Duration {
	file, err := os.Create(filepath.Join(b.TempDir(), "copy"))
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = os.Remove(file.Name()) }()
	defer func() { _ = file.Close() }()
	took, begun := stream(b, from, to, size, file), time.Now()
	if err := file.Sync(); err != nil {
		b.Fatal(err)
	}
	return took + time.Since(begun)
}

// swarmHost returns a host of a separate cluster swarm.
func swarmHost(b *testing.B) host.Host {
	identity, err := datadir.NewIdentity()
	if err != nil {
		b.Fatal(err)
	}
	h, err := swarm.Open(swarm.Config{Key: identity.Key, Secret: make([]byte, 32), Listen: []string{"/ip4/127.0.0.1/tcp/0"}, Connections: 64})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = h.Close() })
	return h
}

// stream times sending bytes from one host to another, which writes them to out.
func stream(b *testing.B, from, to host.Host, size int64, out io.Writer) time.Duration {
	const copying = "/copying"
	from.SetStreamHandler(copying, func(s network.Stream) {
		if _, err := io.Copy(s, content(0, size)); err != nil {
			b.Error(err)
		}
		_ = s.Close()
	})
	if err := to.Connect(b.Context(), peer.AddrInfo{ID: from.ID(), Addrs: from.Addrs()}); err != nil {
		b.Fatal(err)
	}
	begun := time.Now()
	s, err := to.NewStream(b.Context(), from.ID(), copying)
	if err != nil {
		b.Fatal(err)
	}
	if n, err := io.Copy(out, s); err != nil || n != size {
		b.Fatal(n, err)
	}
	return time.Since(begun)
}

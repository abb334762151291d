package node

import (
	"io"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/kubo/core/coreiface/options"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

// BenchmarkAddAndFetch adds a file of 512 MiB to one node through Kubo's RPC,
// and has another fetch it. Run with -benchtime=1x.
func BenchmarkAddAndFetch(b *testing.B) {
	for _, kind := range []BlockStore{BlocksPebble, BlocksFlatfs} {
		b.Run(string(kind), func(b *testing.B) {
			for b.Loop() {
				config := func() Config {
					c := testConfig(b)
					c.BlockStore = kind
					return c
				}
				source, sink := start(b, config()), start(b, config())
				joinCluster(source, sink)
				const size = 512 << 20
				data := random(b, size)
				at, used := time.Now(), cpuTime(b)
				root := add(b, source, data, "pin=false")
				b.ReportMetric(size/1e6/time.Since(at).Seconds(), "add-MB/s")
				b.ReportMetric((cpuTime(b) - used).Seconds(), "add-cpu-s")
				at, used = time.Now(), cpuTime(b)
				if err := sink.Fetch(b.Context(), dataPin(root), []peer.AddrInfo{info(source)}, nil, nil); err != nil {
					b.Fatal(err)
				}
				b.ReportMetric(size/1e6/time.Since(at).Seconds(), "fetch-MB/s")
				b.ReportMetric((cpuTime(b) - used).Seconds(), "fetch-cpu-s")
			}
		})
	}
}

// BenchmarkFetch compares fetching a file of 256 MiB from a holder with copying as many
// bytes over one stream between the same two nodes, which neither reads nor writes a disk.
// Run with -benchtime=1x.
func BenchmarkFetch(b *testing.B) {
	const size = 256 << 20
	source := start(b, testConfig(b))
	added, err := source.ops.current().api.Unixfs().Add(b.Context(), files.NewReaderFile(io.LimitReader(rand.NewChaCha8([32]byte{}), size)), options.Unixfs.CidVersion(1))
	if err != nil {
		b.Fatal(err)
	}
	root := added.RootCid()
	for b.Loop() {
		sink := start(b, testConfig(b))
		joinCluster(source, sink)
		const copying = "/copying"
		source.ops.current().core.PeerHost.SetStreamHandler(copying, func(s network.Stream) {
			data := make([]byte, 1<<20)
			for range size / len(data) {
				if _, err := s.Write(data); err != nil {
					b.Error(err)
				}
			}
			_ = s.Close()
		})
		host := sink.ops.current().core.PeerHost
		dialUntilConnected(b, sink, source)
		at, used := time.Now(), cpuTime(b)
		s, err := host.NewStream(b.Context(), source.ID(), copying)
		if err != nil {
			b.Fatal(err)
		}
		if n, err := io.Copy(io.Discard, s); err != nil || n != size {
			b.Fatal(n, err)
		}
		copied := time.Since(at)
		b.ReportMetric(size/1e6/copied.Seconds(), "stream-MB/s")
		b.ReportMetric((cpuTime(b) - used).Seconds(), "stream-cpu-s")

		at, used = time.Now(), cpuTime(b)
		if err := sink.Fetch(b.Context(), dataPin(root), []peer.AddrInfo{info(source)}, nil, nil); err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(size/1e6/time.Since(at).Seconds(), "fetch-MB/s")
		b.ReportMetric((cpuTime(b) - used).Seconds(), "fetch-cpu-s")
		b.ReportMetric(copied.Seconds()/time.Since(at).Seconds(), "of-stream")
	}
}

// BenchmarkIdle reports the memory of three idle nodes in one process.
func BenchmarkIdle(b *testing.B) {
	for b.Loop() {
		var infos []peer.AddrInfo
		var nodes []*Node
		for range 3 {
			n := start(b, testConfig(b))
			nodes, infos = append(nodes, n), append(infos, info(n))
		}
		for _, n := range nodes {
			n.Peer(infos)
		}
		<-time.After(3 * time.Second)
		debug.FreeOSMemory()
		status, err := os.ReadFile("/proc/self/status")
		if err != nil {
			b.Skip(err)
		}
		for line := range strings.Lines(string(status)) {
			if strings.HasPrefix(line, "VmRSS") {
				b.Log(strings.TrimSpace(line))
			}
		}
	}
}

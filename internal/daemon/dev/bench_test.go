package dev

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"mime/multipart"
	"net/http"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/util/heaptuner"
)

// benchBytes returns the size of each add: 64 MiB, or BENCH_BYTES.
func benchBytes(b *testing.B) int64 {
	text, ok := os.LookupEnv("BENCH_BYTES")
	if !ok {
		return 64 << 20
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		b.Fatal(err)
	}
	return n
}

// content returns data whose blocks are unique per key. It is cheap, because the clients share the
// CPU with the peers.
func content(key uint64, size int64) io.Reader {
	piece := make([]byte, 64<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(piece) // never fails
	return io.LimitReader(&stamped{key: key, piece: piece}, size)
}

// stamped repeats a piece forever, prefixed with the key and a counter.
type stamped struct {
	key, number uint64
	piece, left []byte
}

func (s *stamped) Read(p []byte) (int, error) {
	if len(s.left) == 0 {
		binary.BigEndian.PutUint64(s.piece, s.key)
		binary.BigEndian.PutUint64(s.piece[8:], s.number)
		s.number++
		s.left = s.piece
	}
	n := copy(p, s.left)
	s.left = s.left[n:]
	return n, nil
}

// upload streams content as the multipart body of an add.
func upload(key uint64, size int64) (io.Reader, string) {
	reader, writer := io.Pipe()
	form := multipart.NewWriter(writer)
	go func() {
		part, err := form.CreateFormFile("file", "content")
		if err == nil {
			_, err = io.Copy(part, content(key, size))
		}
		if err == nil {
			err = form.Close()
		}
		writer.CloseWithError(err)
	}()
	return reader, form.FormDataContentType()
}

// BenchmarkAdd compares an add with two replicas on three peers with an add on a single peer, and
// the last add's rate with the first's. It uses the ports of 'dev'.
func BenchmarkAdd(b *testing.B) {
	size := benchBytes(b)
	for _, run := range []struct {
		name            string
		peers, replicas int
	}{{"alone", 1, 1}, {"cluster", 3, 2}} {
		b.Run(run.name, func(b *testing.B) {
			c := startCluster(b, run.peers)
			b.SetBytes(size)
			used := cpuTimer(b)
			var took []float64 // seconds
			for i := 0; b.Loop(); i++ {
				begun := time.Now()
				add(b, c, uint64(i), size, run.replicas)
				took = append(took, time.Since(begun).Seconds())
			}
			b.ReportMetric(took[0]/took[len(took)-1], "last-of-first")
			b.ReportMetric(float64(used().Nanoseconds())/float64(b.N), "cpu-ns/op")
		})
	}
}

// add adds content and returns its root.
func add(b *testing.B, c *client.Client, key uint64, size int64, replicas int) (root api.Cid) {
	params := api.NewAddParams()
	params.ReplicationFactorMin, params.ReplicationFactorMax = replicas, replicas
	body, kind := upload(key, size)
	if err := c.Add(b.Context(), body, kind, params, func(out api.AddedOutput) error { root = out.Cid; return nil }); err != nil {
		b.Fatal(err)
	}
	return root
}

// BenchmarkCat reads a file from a holder of three peers through its proxy. It
// uses the ports of 'dev'.
func BenchmarkCat(b *testing.B) {
	size := benchBytes(b)
	root := add(b, startCluster(b, 3), 1, size, 3)
	b.SetBytes(size)
	used := cpuTimer(b)
	for b.Loop() {
		response, err := http.Post("http://127.0.0.1:9095/api/v0/cat?arg="+root.String(), "", nil)
		if err != nil {
			b.Fatal(err)
		}
		if n, err := io.Copy(io.Discard, response.Body); err != nil || n != size {
			b.Fatal(response.Status, n, err)
		}
		response.Body.Close()
	}
	b.ReportMetric(float64(used().Nanoseconds())/float64(b.N), "cpu-ns/op")
}

// startPeers runs peers until the test ends.
func startPeers(t testing.TB, peers, shift int) []Peer {
	t.Helper()
	return startPeersWith(t, peers, shift, nil)
}

// startPeersWith is startPeers with settings, given as environment variables.
func startPeersWith(t testing.TB, peers, shift int, settings map[string]string) []Peer {
	t.Helper()
	lookUp := func(name string) (string, bool) { value, ok := settings[name]; return value, ok }
	return runPeers(t, Options{Peers: peers, Dir: t.TempDir(), Shift: shift, Environment: lookUp})
}

// runPeers runs a cluster until the test ends.
func runPeers(t testing.TB, opts Options) (running []Peer) {
	t.Helper()
	cluster, err := New(opts)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ready, done := make(chan []Peer, 1), make(chan error, 1)
	go func() { done <- cluster.Run(ctx, func(all []Peer) { ready <- all }) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	select {
	case running = <-ready:
	case err := <-done:
		done <- nil
		t.Fatal(err)
	}
	return running
}

// freeShift returns a shift at which the ports of the given number of peers are free.
func freeShift(t testing.TB, peers int) int {
	t.Helper()
	for shift := nextShift * (1 + os.Getpid()%100); shift < maxShift; shift += nextShift { // other processes search concurrently
		c, err := New(Options{Peers: peers, Dir: t.TempDir(), Shift: shift, Environment: func(string) (string, bool) { return "", false }})
		if err != nil {
			t.Fatal(err)
		}
		if c.checkPorts() == nil {
			return shift
		}
	}
	t.Fatal("no ports are free")
	return 0
}

func startCluster(b *testing.B, peers int) *client.Client {
	b.Cleanup(heaptuner.Start(heaptuner.PeerHeadroom * uint64(peers))) // as in 'cluster-service dev'
	startPeers(b, peers, 0)
	c, err := client.New(client.Config{Addrs: []string{"/ip4/127.0.0.1/tcp/9094"}})
	if err != nil {
		b.Fatal(err)
	}
	return c
}

// cpuTimer returns a function that reports the CPU time used since the call.
func cpuTimer(b *testing.B) func() time.Duration {
	used := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			b.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	before := used()
	return func() time.Duration { return used() - before }
}

// perSecond reports a benchmark's rate and CPU time per operation.
func perSecond(b *testing.B, used time.Duration) {
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "pins/s")
	b.ReportMetric(float64(used.Nanoseconds())/float64(b.N), "cpu-ns/op")
}

// missingCid returns a CID without content.
func missingCid(b *testing.B, key uint64) api.Cid {
	digest, err := multihash.Sum(binary.BigEndian.AppendUint64(nil, key), multihash.SHA2_256, -1)
	if err != nil {
		b.Error(err)
	}
	return api.NewCid(cid.NewCidV1(cid.Raw, digest))
}

// pinFrom runs concurrent clients that pin keys from 1 upwards while more returns true.
func pinFrom(b *testing.B, clients int, pin func(key uint64) error, more func(key uint64) bool) {
	var next atomic.Uint64
	var workers sync.WaitGroup
	for range clients {
		workers.Go(func() {
			for key := next.Add(1); more(key); key = next.Add(1) {
				err := pin(key)
				for errors.Is(err, api.ErrNoLeader) || errors.Is(err, api.ErrUnknownOutcome) { // the leader may change on a busy machine
					err = pin(key)
				}
				if err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	workers.Wait()
}

// pinning returns a pin function for pinFrom.
func pinning(b *testing.B, c *client.Client, of func(*testing.B, uint64) api.Cid, options api.PinOptions) func(key uint64) error {
	return func(key uint64) error {
		_, err := c.Pin(b.Context(), of(b, key), options)
		return err
	}
}

// BenchmarkPin measures single pins over REST on three peers, with 1 and 64 clients. The content
// does not exist, so the trackers keep searching.
func BenchmarkPin(b *testing.B) {
	for _, clients := range []int{1, 64} {
		b.Run(strconv.Itoa(clients), func(b *testing.B) {
			c := startCluster(b, 3)
			b.ResetTimer()
			used := cpuTimer(b)
			pinFrom(b, clients, pinning(b, c, missingCid, api.PinOptions{}), func(key uint64) bool { return key <= uint64(b.N) })
			perSecond(b, used())
		})
	}
}

// bulkOf sends one bulk write with b.N lines.
func bulkOf(b *testing.B, c *client.Client, line func(key uint64) api.BulkLine) {
	lines := func(yield func(api.BulkLine) bool) {
		for i := range uint64(b.N) {
			if !yield(line(i)) {
				return
			}
		}
	}
	for result, err := range c.Bulk(b.Context(), lines, "") {
		if err != nil || result.Err != nil {
			b.Error(err, result.Err)
			return
		}
	}
}

// BenchmarkBulk counts pins that three peers accept in one bulk write.
func BenchmarkBulk(b *testing.B) {
	c := startCluster(b, 3)
	b.ResetTimer()
	used := cpuTimer(b)
	bulkOf(b, c, func(key uint64) api.BulkLine { return api.BulkLine{Cid: missingCid(b, key)} })
	perSecond(b, used())
}

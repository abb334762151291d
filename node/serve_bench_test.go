package node

import (
	"io"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"
)

// BenchmarkServe reads a 64 MiB file through the RPC API and the gateway. On a shared machine,
// compare cpu-ns/op.
func BenchmarkServe(b *testing.B) {
	n := start(b, testConfig(b))
	const size = 64 << 20
	root := add(b, n, random(b, size), "pin=false&raw-leaves=true").String()
	for _, way := range []struct {
		name, method, path string
		handler            http.Handler
	}{{"cat", http.MethodPost, "/api/v0/cat?arg=", n.RPC()}, {"gateway", http.MethodGet, "/ipfs/", n.Gateway(nil)}} {
		b.Run(way.name, func(b *testing.B) {
			server := httptest.NewServer(way.handler)
			defer server.Close()
			b.SetBytes(size)
			before := cpuTime(b)
			for b.Loop() {
				r, err := http.NewRequestWithContext(b.Context(), way.method, server.URL+way.path+root, nil)
				if err != nil {
					b.Fatal(err)
				}
				response, err := http.DefaultClient.Do(r)
				if err != nil {
					b.Fatal(err)
				}
				if got, err := io.Copy(io.Discard, response.Body); err != nil || got != size {
					b.Fatalf("%s, %d bytes, %v", response.Status, got, err)
				}
				response.Body.Close()
			}
			b.ReportMetric(float64((cpuTime(b)-before).Nanoseconds())/float64(b.N), "cpu-ns/op")
		})
	}
}

// cpuTime returns the CPU time that the process has used.
func cpuTime(b *testing.B) time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

//go:build e2e

package e2e

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// readRoutes are the ways to download a file. The proxy is last, because in 69fcfb8 it
// leaves a copy.
var readRoutes = []string{"gateway", "rest", "cat"}

// openRead starts to download a file by one of readRoutes.
func (p *testPeer) openRead(ctx context.Context, route string, root api.Cid) io.ReadCloser {
	p.t.Helper()
	method, target := http.MethodGet, fmt.Sprintf("%d/ipfs/%s", p.ports.gateway, root)
	switch route {
	case "rest":
		target = fmt.Sprintf("%d/content/file/ipfs/%s", p.ports.rest, root)
	case "cat":
		method, target = http.MethodPost, fmt.Sprintf("%d/api/v0/cat?arg=%s", p.ports.proxy, root)
	}
	request, err := http.NewRequestWithContext(ctx, method, "http://127.0.0.1:"+target, nil)
	if err != nil {
		p.t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		p.t.Fatal(err)
	}
	if response.StatusCode != http.StatusOK {
		response.Body.Close()
		p.t.Fatalf("%s on %s: %s", route, p.name, response.Status)
	}
	return response.Body
}

// addOn adds content with one copy on each of the holders, and waits until reader knows the pin.
func addOn(content io.Reader, reader *testPeer, holders ...*testPeer) api.Cid {
	t := reader.t
	t.Helper()
	params := api.NewAddParams()
	params.ReplicationFactorMin, params.ReplicationFactorMax = len(holders), len(holders)
	for _, p := range holders {
		params.UserAllocations = append(params.UserAllocations, p.id)
	}
	root, err := holders[0].addFrom(t.Context(), content, params)
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, startTime, "complete copies", func(ctx context.Context) error {
		for _, p := range holders {
			if status, err := p.status(ctx, root); err != nil || status.Status != api.StatusPinned {
				return fmt.Errorf("%s: %s, %v", p.name, status.Status, err)
			}
		}
		if pins, err := reader.pinset(ctx); err != nil || len(pins) == 0 {
			return fmt.Errorf("%s lacks the pin: %v", reader.name, err)
		}
		return nil
	})
	return root
}

// repositoryBytes returns the size of the files in the peer's IPFS repository.
func (p *testPeer) repositoryBytes() (total int64) {
	_ = filepath.WalkDir(filepath.Join(p.dir, "ipfs"), func(_ string, entry fs.DirEntry, err error) error {
		if err == nil { // files come and go
			if info, err := entry.Info(); err == nil {
				total += info.Size()
			}
		}
		return nil
	})
	return total
}

// BenchmarkRead reads a file of BENCH_BYTES through its holder and through another peer, by each route.
func BenchmarkRead(b *testing.B) {
	size, err := strconv.ParseInt(cmp.Or(os.Getenv("BENCH_BYTES"), strconv.Itoa(512<<20)), 10, 64)
	if err != nil {
		b.Fatal("BENCH_BYTES:", err)
	}
	paired(b, func(b *testing.B, program string) {
		c := newClusterOf(b, program, 3, nil)
		holder, other := c.peers[1], c.peers[2]
		root := addOn(io.LimitReader(rand.NewChaCha8([32]byte{33}), size), other, holder)
		ctx, cancel := context.WithTimeout(b.Context(), 5*time.Minute)
		defer cancel()
		read := func(p *testPeer, route string) (seconds, cpu float64) {
			began, used := time.Now(), holder.cpuTime()+other.cpuTime()
			body := p.openRead(ctx, route, root)
			defer body.Close()
			// Hide Discard's ReadFrom, whose buffer of 8 KiB would make this client the bottleneck.
			if n, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, body, make([]byte, 1<<20)); err != nil || n != size {
				b.Fatalf("%s on %s: %d bytes, %v", route, p.name, n, err)
			}
			return time.Since(began).Seconds(), (holder.cpuTime() + other.cpuTime() - used).Seconds()
		}
		read(holder, "gateway") // fills the page cache
		before := other.repositoryBytes()
		for _, route := range readRoutes {
			local, localCPU := read(holder, route)
			remote, remoteCPU := read(other, route)
			b.ReportMetric(float64(size)/1e6/local, route+"-holder-MB/s")
			b.ReportMetric(float64(size)/1e6/remote, route+"-other-MB/s")
			b.ReportMetric(local/remote, route+"-ratio")
			b.ReportMetric(localCPU, route+"-holder-cpu-s")
			b.ReportMetric(remoteCPU, route+"-other-cpu-s")
		}
		b.ReportMetric(float64(other.repositoryBytes()-before)/(1<<20), "other-disk-MiB")
		b.ReportMetric(float64(other.rss())/(1<<20), "other-rss-MiB")
	})
}

// A peer without a copy reads from the holder in its zone, continues at another holder when that
// one dies, and stores nothing.
func TestReadThroughAnotherPeer(t *testing.T) {
	t.Parallel()
	zone := func(name string) map[string]string { return map[string]string{"CLUSTER_TAGS": "zone=" + name} }
	c := newCluster(t, 1, zone("a"))
	reader, near, far := c.peers[0], c.join("near", zone("a")), c.join("far", zone("b"))
	near.waitReady(startTime)
	far.waitReady(startTime)
	c.waitHealthy()
	content := make([]byte, 48<<20) // more than the read-ahead and the sockets hold
	_, _ = rand.NewChaCha8([32]byte{33}).Read(content)
	root, before := addOn(bytes.NewReader(content), reader, near, far), reader.repositoryBytes()
	written := func(p *testPeer) int64 {
		return procField(t, fmt.Sprintf("/proc/%d/io", p.cmd.Process.Pid), "wchar:", 0)
	}
	ctx, cancel := context.WithTimeout(t.Context(), startTime)
	defer cancel()
	finish := func(route string, body io.ReadCloser) {
		defer body.Close()
		if got, err := io.ReadAll(body); err != nil || !bytes.Equal(got, content) {
			t.Errorf("%s: %d bytes, %v", route, len(got), err)
		}
	}

	// A busy machine can delay the nearby holder enough for the other one to be asked.
	eventually(t, startTime, "a read from the same zone", func(context.Context) error {
		was := written(far)
		finish("cat", reader.openRead(ctx, "cat", root))
		if sent := written(far) - was; sent > int64(len(content))/4 {
			return fmt.Errorf("the holder in the other zone sent %d bytes", sent)
		}
		return nil
	})
	bodies := map[string]io.ReadCloser{}
	for _, route := range readRoutes {
		bodies[route] = reader.openRead(ctx, route, root)
	}
	near.kill()
	for route, body := range bodies {
		finish(route, body)
	}
	if grown := reader.repositoryBytes() - before; grown > int64(len(content))/4 {
		t.Errorf("the reader's repository grew by %d bytes", grown)
	}
	c.noPanic()
}

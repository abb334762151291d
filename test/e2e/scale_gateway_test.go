//go:build e2e

package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const gatewayClients = 16

// gatewayLoad requests the files below one URL.
type gatewayLoad struct {
	t      testing.TB
	client *http.Client
	base   string
	names  []string
}

func newGatewayLoad(t testing.TB, base string, names []string) gatewayLoad {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: gatewayClients, ReadBufferSize: 64 << 10}, Timeout: time.Minute}
	t.Cleanup(client.CloseIdleConnections)
	return gatewayLoad{t, client, base, names}
}

// get copies a file to body, and returns the headers except Date.
func (l gatewayLoad) get(name string, body io.Writer) http.Header {
	response, err := l.client.Get(l.base + name)
	if err != nil {
		l.t.Error(err)
		return nil
	}
	defer response.Body.Close()
	if _, err := io.Copy(body, response.Body); err != nil || response.StatusCode != http.StatusOK {
		l.t.Errorf("%s%s: %s, %v", l.base, name, response.Status, err)
	}
	response.Header.Del("Date")
	return response.Header
}

// rate requests each file a number of times, and returns the requests per second.
func (l gatewayLoad) rate(times int) float64 {
	var sent atomic.Int64
	var clients sync.WaitGroup
	began, total := time.Now(), times*len(l.names)
	for range gatewayClients {
		clients.Go(func() {
			for n := int(sent.Add(1)); n <= total && !l.t.Failed(); n = int(sent.Add(1)) {
				l.get(l.names[n%len(l.names)], io.Discard)
			}
		})
	}
	clients.Wait()
	return float64(total) / time.Since(began).Seconds()
}

// netSources returns the directory of the standard library's net, and the Go files in and below it.
func netSources(t testing.TB) (dir string, names []string) {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	dir = filepath.Join(strings.TrimSpace(string(root)), "src", "net")
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(name, ".go") {
			names = append(names, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return dir, names
}

// addOnlyHere adds a directory with one copy, on this peer.
func (p *testPeer) addOnlyHere(dir string) (root string) {
	return strings.TrimSpace(p.mustCtl(time.Minute, "add", "-r", "-Q", "--wait", "--rmin", "1", "--rmax", "1", "--allocations", p.id.String(), dir))
}

// BenchmarkGateway serves small files through their holder and through another peer, in this tree and in
// the newest release, and through a Kubo that has them. The five take turns, and the figures are medians.
func BenchmarkGateway(b *testing.B) {
	dir, names := netSources(b)
	loads := map[string]gatewayLoad{}
	for prefix, program := range map[string]string{"": "", "release-": releaseProgram(b)} {
		c := newClusterOf(b, program, 3, nil)
		root := c.peers[1].addOnlyHere(dir)
		loads[prefix+"holder"] = newGatewayLoad(b, c.peers[1].gateway(root, ""), names)
		loads[prefix+"other"] = newGatewayLoad(b, c.peers[2].gateway(root, ""), names)
	}
	kubo, _, _ := newKuboRepo(b, "test")
	port := freePort(b)
	kubo.run(nil, "config", "Addresses.Gateway", loopback(port))
	loads["kubo"] = newGatewayLoad(b, fmt.Sprintf("http://127.0.0.1:%d/ipfs/%s/", port, kubo.run(nil, "add", "-r", "-Q", dir)), names)
	startKubo(b, kubo)
	for range 2 { // cold and warm
		sameResponses(loads["release-holder"], loads["holder"], loads["other"])
	}
	figures := map[string][]float64{}
	for range 15 {
		rates := map[string]float64{}
		for name, load := range loads {
			rates[name] = load.rate(5)
			figures[name+"-req/s"] = append(figures[name+"-req/s"], rates[name])
		}
		for _, ratio := range []string{"other/holder", "holder/kubo", "release-holder/kubo", "holder/release-holder", "other/release-other"} {
			above, below, _ := strings.Cut(ratio, "/")
			figures[ratio] = append(figures[ratio], rates[above]/rates[below])
		}
	}
	for unit, values := range figures {
		slices.Sort(values)
		b.ReportMetric(values[len(values)/2], unit)
	}
	b.ReportMetric(0, "ns/op")
}

func sameResponses(reference gatewayLoad, others ...gatewayLoad) {
	for _, name := range reference.names {
		var want bytes.Buffer
		wantHeader := reference.get(name, &want)
		for _, l := range others {
			var got bytes.Buffer
			if header := l.get(name, &got); !reflect.DeepEqual(header, wantHeader) || !bytes.Equal(got.Bytes(), want.Bytes()) {
				l.t.Fatalf("%s%s: %d bytes with %v, want %d with %v", l.base, name, got.Len(), header, want.Len(), wantHeader)
			}
		}
	}
}

// BenchmarkReadCacheMemory reads about 200 MB in files of all sizes through a peer with the default cache
// and through one without, and reports their peak resident memory.
func BenchmarkReadCacheMemory(b *testing.B) {
	dir, source := b.TempDir(), rand.NewChaCha8([32]byte{42})
	names := make([]string, 5000)
	for i := range names {
		content := make([]byte, rand.New(source).IntN(128<<(i%13)))
		_, _ = source.Read(content) // cannot fail
		names[i] = fmt.Sprintf("%d/%d", i/70, i)
		file := filepath.Join(dir, names[i])
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, content, 0o600)); err != nil {
			b.Fatal(err)
		}
	}
	c := newClusterOf(b, "", 2, nil)
	uncached := c.join("uncached", map[string]string{"CLUSTER_IPFS_READ_CACHE": "0"})
	uncached.waitReady(startTime)
	c.waitHealthy()
	root := c.peers[0].addOnlyHere(dir)
	for name, p := range map[string]*testPeer{"cached": c.peers[1], "uncached": uncached} {
		b.ReportMetric(newGatewayLoad(b, p.gateway(root, ""), names).rate(3), name+"-req/s")
		b.ReportMetric(float64(procField(b, fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid), "VmHWM:", 0))/1024, name+"-peak-MiB")
	}
	b.ReportMetric(0, "ns/op")
}

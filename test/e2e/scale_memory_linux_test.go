//go:build e2e

package e2e

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
)

// publicPeer is a public peer whose DHT has one other server, which is no member.
type publicPeer struct {
	*testPeer
	b           *testing.B
	collections int // of Go's heap, up to the last call of peak
}

func newPublicPeer(b *testing.B, program string) *publicPeer {
	addresses, err := net.InterfaceAddrs()
	for _, address := range addresses {
		if ip, ok := address.(*net.IPNet); !ok || !ip.IP.IsLoopback() {
			err = fmt.Errorf("the address %s is not loopback", address)
		}
	}
	if err != nil {
		b.Skipf("run public peers with: unshare -n sh -c 'ip link set lo up; go test ...': %v", err)
	}
	base := workDir(b)
	start := func(name, bootstrap string) *testPeer {
		p := newPeer(b, base, name, map[string]string{"CLUSTER_IPFS_PUBLIC": "true", "CLUSTER_IPFS_BOOTSTRAP": bootstrap, "GODEBUG": "gctrace=1",
			"CLUSTER_IPFS_PROVIDE": cmp.Or(os.Getenv("SCALE_PROVIDE"), "roots"), "CLUSTER_SCRUB_BYTES_PER_SECOND": "10GB"})
		p.program = program
		if p.rest, err = client.New(client.Config{Addrs: []string{loopback(p.ports.rest)}, Timeout: time.Hour}); err != nil {
			b.Fatal(err)
		}
		p.mustService("init")
		p.startReady()
		return p
	}
	server := start("server", loopback(freePort(b))+"/p2p/12D3KooWEks2S21Gd4MYnSnHgm2A4LE3Qj6HHYVeDQTErssuhrwe")
	var id api.ID
	eventually(b, startTime, "the DHT server", func(ctx context.Context) error {
		if id, err = server.rest.ID(ctx); err == nil && len(id.IPFS.Addresses) == 0 {
			return fmt.Errorf("it has no address: %s", id.IPFS.Error)
		}
		return err
	})
	return &publicPeer{testPeer: start("peer", id.IPFS.Addresses[0].String()), b: b}
}

func (p *publicPeer) must(err error) {
	p.b.Helper()
	if err != nil {
		p.b.Fatal(err)
	}
}

// await polls rarely and without a limit, because the sizes are the caller's.
func (p *publicPeer) await(done func(context.Context) bool) {
	for !done(p.b.Context()) {
		pause(p.b.Context(), time.Second)
	}
}

// addNumberedFiles adds distinct files in chunks of 16 bytes. If chunked, three of four have two chunks, which
// makes 2.5 blocks a file, and they use CIDv1 with raw leaves, as the snapshots of Wikipedia do. It returns the root,
// and calls each for the files.
func (p *publicPeer) addNumberedFiles(from, to int, chunked bool, each func(api.Cid)) (root api.Cid) {
	body, pipe := io.Pipe()
	defer body.Close()
	buffered := bufio.NewWriterSize(pipe, 64<<10)
	form := multipart.NewWriter(buffered)
	go func() {
		for i := from; i < to; i++ {
			file, err := form.CreateFormFile("file", fmt.Sprintf("wiki/An_article_%d.html", i))
			if err != nil {
				return // the add has failed
			}
			if fmt.Fprintf(file, "a%15d", i); chunked && i%4 > 0 {
				fmt.Fprintf(file, "b%15d", i)
			}
		}
		pipe.CloseWithError(cmp.Or(form.Close(), buffered.Flush()))
	}()
	params := api.NewAddParams()
	params.Chunker = "size-16"
	if chunked {
		params.CidVersion, params.RawLeaves = 1, true
	}
	p.must(p.rest.Add(p.b.Context(), body, form.FormDataContentType(), params, func(out api.AddedOutput) error {
		if root = out.Cid; strings.Contains(out.Name, "/") {
			each(out.Cid)
		}
		return nil
	}))
	return root
}

func (p *publicPeer) awaitPinned() {
	p.await(func(ctx context.Context) bool {
		for info, err := range p.rest.StatusAll(ctx, api.StatusQuery{Local: true, Filter: api.StatusPinQueued | api.StatusPinning | api.StatusPinError}) {
			p.must(err)
			for _, status := range info.PeerMap {
				if status.Error != "" {
					p.b.Fatal(status.Error)
				}
			}
			return false
		}
		return true
	})
}

func (p *publicPeer) collectGarbage() (removed uint64) {
	for step, err := range p.rest.FollowRepoGC(p.b.Context(), true) {
		if p.must(err); step.Error != "" {
			p.b.Fatal(step.Error)
		}
		removed = step.Blocks
	}
	return removed
}

// maintain collects and scrubs at once.
func (p *publicPeer) maintain() {
	began := time.Now().Truncate(time.Second)
	_, err := p.rest.Scrub(p.b.Context(), api.ScrubRequest{Start: true})
	p.must(err)
	p.collectGarbage()
	p.await(func(ctx context.Context) bool {
		scrubs, err := p.rest.Scrub(ctx, api.ScrubRequest{})
		if p.must(err); scrubs[0].PinsLost > 0 {
			p.b.Fatalf("%+v", scrubs[0])
		}
		return scrubs[0].Last != nil && !scrubs[0].Last.Began.Before(began)
	})
}

// awaitAnnounced waits until the process has announced that many keys.
func (p *publicPeer) awaitAnnounced(keys int) {
	type stats struct {
		Sweep struct {
			Operations struct {
				Past struct {
					Keys int `json:"keys_provided"`
				}
			}
		}
	}
	p.await(func(ctx context.Context) (done bool) {
		response, err := p.kubo(ctx, "provide/stat", "lan", "true")
		p.must(err)
		p.must(kuboLines(response, func(s stats) error { done = s.Sweep.Operations.Past.Keys >= keys; return nil }))
		return done
	})
}

var liveHeapPattern = regexp.MustCompile(`->(\d+) MB`)

// peak returns, in MiB, the largest resident memory and the largest live heap since the last call.
func (p *publicPeer) peak() (resident, heap float64) {
	lines := p.logLines(" MB goal")
	for _, line := range lines[p.collections:] {
		if found := liveHeapPattern.FindStringSubmatch(line); found != nil {
			live, _ := strconv.ParseFloat(found[1], 64)
			heap = max(heap, live)
		}
	}
	p.collections = len(lines)
	proc := fmt.Sprintf("/proc/%d/", p.cmd.Process.Pid)
	resident = float64(procField(p.b, proc+"status", "VmHWM:", 0) >> 10)
	p.must(os.WriteFile(proc+"clear_refs", []byte("5"), 0)) // resets VmHWM
	return resident, heap
}

// step runs a part of a benchmark, and logs and returns its peak.
func (p *publicPeer) step(name string, run func()) (resident, heap float64) {
	began := time.Now()
	run()
	resident, heap = p.peak()
	p.b.Logf("%s: %.0f s, %.0f MiB resident, %.0f MiB live heap, %d MiB on disk", name, time.Since(began).Seconds(), resident, heap, dirSize(p.dir)>>20)
	return resident, heap
}

// BenchmarkLargeDAG adds, pins, keeps and removes one directory of over SCALE_BLOCKS tiny blocks (default two million)
// on a public peer. It reports the time and the peak memory of each step.
func BenchmarkLargeDAG(b *testing.B) {
	blocks, p := gendag.Blocks(2_000_000), newPublicPeer(b, "")
	step := func(name string, run func()) {
		resident, _ := p.step(name, run)
		b.ReportMetric(resident, name+"-MiB")
	}
	var root api.Cid
	step("add", func() { root = p.addNumberedFiles(0, blocks*2/5, true, func(api.Cid) {}) })
	step("pin", p.awaitPinned)
	step("keep", func() {
		if removed := p.collectGarbage(); removed > 1 { // a new repository has an empty directory
			b.Fatalf("GC removed %d blocks", removed)
		}
	})
	step("remove", func() {
		_, err := p.rest.Unpin(b.Context(), root)
		p.must(err)
		p.await(func(ctx context.Context) bool {
			info, err := p.rest.Status(ctx, root, true)
			p.must(err)
			return info.PeerMap[p.id.String()].Status == api.StatusUnpinned
		})
		removed := p.collectGarbage()
		if removed < uint64(blocks) {
			b.Fatalf("GC removed only %d blocks", removed)
		}
		b.ReportMetric(float64(removed), "blocks")
	})
	b.ReportMetric(0, "ns/op")
}

// BenchmarkPublicMemory measures the peak memory of a public peer that restarts and then announces, collects and scrubs
// at once. It does so with a third of LARGE_PINS pins (default 600,000) of one block each, and then with all. The
// difference gives the bytes per pin. Below three million pins it includes caches that still grow. SCALE_PROVIDE sets
// ipfs.provide.
func BenchmarkPublicMemory(b *testing.B) {
	const batch = 100_000
	all := int(envNumber(b, "LARGE_PINS", 600_000))
	paired(b, func(b *testing.B, program string) {
		p := newPublicPeer(b, program)
		var resident, heap [2]float64
		pinned := 0
		for i, pins := range []int{all / 3, all} {
			p.step(fmt.Sprint("write ", pins), func() {
				for ; pinned < pins; pinned = min(pinned+batch, pins) {
					var added []api.Cid
					p.addNumberedFiles(pinned, min(pinned+batch, pins), false, func(c api.Cid) { added = append(added, c) })
					p.pinAll(added)
				}
			})
			resident[i], heap[i] = p.step(fmt.Sprint("maintain ", pins), func() {
				p.restartToAnnounce()
				p.maintain()
				p.awaitAnnounced(pins)
			})
		}
		for name, peak := range map[string][2]float64{"rss": resident, "heap": heap} {
			b.ReportMetric(peak[1], name+"-MiB")
			b.ReportMetric((peak[1]-peak[0])*(1<<20)/float64(all-all/3), name+"-B/pin")
		}
		b.ReportMetric(0, "ns/op")
	})
}

// pinAll pins CIDs and waits until the leader has recorded their completion, so that no backlog remains.
func (p *publicPeer) pinAll(cids []api.Cid) {
	lines := func(yield func(api.BulkLine) bool) {
		for _, c := range cids {
			if !yield(api.BulkLine{Cid: c}) {
				return
			}
		}
	}
	for result, err := range p.rest.Bulk(p.b.Context(), lines, "") {
		if err != nil || result.Err != nil {
			p.b.Fatal(err, result.Err)
		}
	}
	p.awaitPinned()
	p.await(func(ctx context.Context) bool {
		metrics, err := p.metrics(ctx)
		p.must(err)
		return metrics["holdfast_events_awaited_pins"] == 0 // absent in releases without events
	})
}

// restartToAnnounce restarts the peer so that it begins a new reprovide cycle.
func (p *publicPeer) restartToAnnounce() {
	_, err := p.stop(time.Minute)
	p.must(err)
	path := filepath.Join(p.dir, "ipfs", "config")
	text, err := os.ReadFile(path)
	var sections map[string]json.RawMessage
	p.must(cmp.Or(err, json.Unmarshal(text, &sections)))
	sections["Provide"] = json.RawMessage(`{"DHT": {"ResumeEnabled": false}}`)
	text, err = json.Marshal(sections)
	p.must(cmp.Or(err, os.WriteFile(path, text, 0o600)))
	p.collections = len(p.logLines(" MB goal"))
	p.startReady()
	(&testCluster{t: p.b, peers: []*testPeer{p.testPeer}}).leader()
}

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"mime/multipart"
	"net/http"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
	"github.com/holdfast-ipfs/holdfast/test/internal/spindisk"
)

// spinningDisk is an ext4 file system on a simulated spinning disk, which starts without delays.
type spinningDisk struct {
	*spindisk.Disk
	b          *testing.B
	mountPoint string
}

func newSpinningDisk(b *testing.B) spinningDisk {
	fixture.Need(b, "mkfs.ext4")
	d, image := spinningDisk{b: b, mountPoint: b.TempDir()}, filepath.Join(b.TempDir(), "disk.img")
	// Lazy initialization would write during the measurement.
	d.run("mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", image, "40G")
	var err error
	if d.Disk, err = spindisk.Serve(image, b.TempDir()); err != nil {
		fixture.Missing(b, "this benchmark needs root and FUSE: %v", err)
	}
	b.Cleanup(func() {
		if err := d.Close(); err != nil {
			b.Error(err)
		}
	})
	d.mount()
	b.Cleanup(d.unmount)
	return d
}

func (d spinningDisk) run(program string, args ...string) {
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		d.b.Fatalf("%s: %v: %s", program, err, out)
	}
}

func (d spinningDisk) mount() {
	d.run("mount", "-t", "ext4", "-o", "loop,noatime,no_prefetch_block_bitmaps", d.Path, d.mountPoint)
}

func (d spinningDisk) unmount() { d.run("umount", d.mountPoint) }

func (d spinningDisk) sync() { d.run("sync", "--file-system", d.mountPoint) }

// link makes path a link to a new directory on the disk.
func (d spinningDisk) link(path string) {
	target := filepath.Join(d.mountPoint, filepath.Base(path))
	d.run("mkdir", "-m", "700", target)
	d.run("ln", "-s", target, path)
}

// measure runs work with the disk's delays, unless BENCH_DELAYS is 0, and reports the cost of each of its operations.
func (d spinningDisk) measure(operations float64, work func()) (spindisk.Counts, time.Duration) {
	d.sync()
	d.Delayed.Store(envNumber(d.b, "BENCH_DELAYS", 1) != 0)
	defer d.Delayed.Store(false)
	began, before := time.Now(), d.Counts()
	work()
	took, counts := time.Since(began), d.Counts().Since(before)
	for unit, value := range map[string]float64{"seeks": float64(counts.Seeks), "flushes": float64(counts.Flushes),
		"read-MB": float64(counts.Read) / 1e6, "written-MB": float64(counts.Written) / 1e6,
		"disk-s": counts.Busy().Seconds(), "s": took.Seconds(), "ns/op": 0} {
		d.b.ReportMetric(value/operations, unit)
	}
	return counts, took
}

// spinningNode is a peer or a Kubo daemon with all its data on a spinning disk. Both are used through Kubo's RPC API.
type spinningNode struct {
	spinningDisk
	peer        *testPeer // of Kubo, only the proxy port is set
	start, stop func()
}

// newSpinningPeer starts a peer, which joins the cluster of member unless that is nil.
func newSpinningPeer(b *testing.B, program string, member *spinningNode, settings map[string]string) *spinningNode {
	d := newSpinningDisk(b)
	p := newPeer(b, b.TempDir(), "peer", settings)
	p.program = program
	d.link(p.dir)
	if member == nil {
		p.mustService("init", "--private")
	} else {
		p.mustService("join", "--private", member.peer.token())
	}
	p.startReady()
	return &spinningNode{d, p, p.startReady, func() {
		if _, err := p.stop(time.Minute); err != nil {
			b.Fatal(err)
		}
	}}
}

func newSpinningKubo(b *testing.B) *spinningNode {
	n := &spinningNode{spinningDisk: newSpinningDisk(b), peer: &testPeer{name: "kubo", ports: peerPorts{proxy: freePort(b)}}}
	u := kuboUser{b, kuboCLI(b), b.TempDir(), ""}
	n.link(filepath.Join(u.home, "repo"))
	u.run(nil, "init", "--empty-repo", "--profile", "test")
	u.run(nil, "config", "Addresses.API", loopback(n.peer.ports.proxy))
	n.start = func() { n.stop = startKubo(b, u) }
	n.start()
	return n
}

func (n *spinningNode) isKubo() bool { return n.peer.rest == nil }

// stopCold stops the node and empties the disk's page cache.
func (n *spinningNode) stopCold() {
	n.stop()
	n.unmount()
	n.mount()
}

// restartCold empties all caches, and waits for the work that follows a start.
func (n *spinningNode) restartCold() {
	n.stopCold()
	n.start()
	n.awaitQuiet(time.Second)
}

// awaitQuiet waits until the disk has had no request for a period.
func (d spinningDisk) awaitQuiet(period time.Duration) {
	for range 100 {
		before := d.Counts()
		if pause(d.b.Context(), period); d.Counts() == before {
			return
		}
	}
	d.b.Fatal("the disk stays busy")
}

// add pins files of random content, in a directory if there are several, and returns the root. It may be called concurrently.
func (n *spinningNode) add(seed byte, files int, size int64) string {
	return n.addEvery(1, seed, files, size)
}

// addEvery is like add, with only every nth of the files.
func (n *spinningNode) addEvery(nth int, seed byte, files int, size int64) (root string) {
	body, pipe := io.Pipe()
	form := multipart.NewWriter(pipe)
	go func() {
		for i := 0; i < files; i += nth {
			random := rand.NewChaCha8([32]byte{seed, byte(i), byte(i >> 8)})
			if part, err := form.CreateFormFile("file", fmt.Sprintf("%06d", i)); err == nil {
				_, _ = io.CopyN(part, random, size) // fails only if the request does
			}
		}
		pipe.CloseWithError(form.Close())
	}()
	target := fmt.Sprintf("http://127.0.0.1:%d/api/v0/add?wrap-with-directory=%t", n.peer.ports.proxy, files > 1)
	response, err := http.Post(target, form.FormDataContentType(), body)
	if err == nil {
		err = kuboLines(response, func(line struct{ Hash string }) error {
			root = line.Hash
			return nil
		})
	}
	if err != nil || root == "" {
		n.b.Errorf("add: root %q, %v", root, err)
	}
	return root
}

// awaitPins waits until the node has completed the pins.
func (n *spinningNode) awaitPins(roots ...string) {
	if n.isKubo() {
		return
	}
	for _, root := range roots {
		id, err := api.DecodeCid(root)
		if err != nil {
			n.b.Fatal(err)
		}
		eventually(n.b, startTime, "the pin", func(ctx context.Context) error {
			if status, err := n.peer.status(ctx, id); err != nil || status.Status != api.StatusPinned {
				return fmt.Errorf("%s, %v", status.Status, err)
			}
			return nil
		})
	}
}

// call runs a command and returns the length of its output.
func (n *spinningNode) call(command string, query ...string) int64 {
	response, err := n.peer.kubo(n.b.Context(), command, query...)
	if err != nil {
		n.b.Fatal(err)
	}
	defer response.Body.Close()
	length, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, response.Body, make([]byte, 1<<20)) // see BenchmarkRead
	if text := response.Trailer.Get("X-Stream-Error"); err != nil || text != "" {
		n.b.Fatalf("%s: %v %s", command, err, text)
	}
	return length
}

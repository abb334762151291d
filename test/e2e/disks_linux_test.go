//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// mountDisk mounts an empty file system on dir.
func mountDisk(t *testing.T, dir string, megabytes int) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%dm,mode=0700", megabytes)); err != nil {
		fixture.Missing(t, "this test mounts small disks, which is not permitted here: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) }) // the test may have unmounted it
}

// pullDisk unmounts a disk that is in use.
func pullDisk(t *testing.T, dir string) {
	t.Helper()
	if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
		t.Fatal(err)
	}
}

// joinWithDisks adds a peer with three mounted disks of the given sizes.
func (c *testCluster) joinWithDisks(t *testing.T, megabytes [3]int) (p *testPeer, disks []string) {
	t.Helper()
	for i, name := range []string{"a", "b", "c"} {
		disks = append(disks, filepath.Join(c.base, "disk-"+name))
		mountDisk(t, disks[i], megabytes[i])
	}
	p = c.join("disks", map[string]string{"CLUSTER_IPFS_DISKS": strings.Join(disks, ",")})
	p.waitReady(startTime)
	c.waitHealthy()
	return p, disks
}

// waitDisk waits until a disk has the given state.
func (p *testPeer) waitDisk(dir string, want api.DiskState) (found api.Disk) {
	p.t.Helper()
	eventually(p.t, time.Minute, fmt.Sprintf("%s is %s", dir, want), func(ctx context.Context) error {
		peers, err := p.rest.Disks(ctx, api.DiskRequest{Peer: p.id})
		if err != nil {
			return err
		}
		i := slices.IndexFunc(peers[0].Disks, func(d api.Disk) bool { return d.Path == dir && d.State == want })
		if i < 0 {
			return fmt.Errorf("the disks are %+v", peers[0].Disks)
		}
		found = peers[0].Disks[i]
		return nil
	})
	return found
}

type storedFile struct {
	id   string
	data []byte
}

// addFiles adds files of 16 MiB, in the smallest blocks that go to packs, through the peer, and waits until it has pinned them.
func (c *testCluster) addFiles(t *testing.T, p *testPeer, n int, options api.PinOptions) (files []storedFile) {
	t.Helper()
	source := rand.NewChaCha8([32]byte{41})
	for range n {
		data := make([]byte, 16<<20)
		_, _ = source.Read(data) // it cannot fail
		params := api.NewAddParams()
		params.PinOptions, params.Chunker = options, "size-65536"
		id, err := p.addBytes(t.Context(), data, params)
		if err != nil {
			t.Fatal(err)
		}
		c.pinnedOn(p, p, id.String())
		files = append(files, storedFile{id.String(), data})
	}
	return files
}

// readLoad reads the files from the peer's gateway and RPC API until stop is called. No read may fail.
func (p *testPeer) readLoad(t *testing.T, files []storedFile) (stop func() (reads int64)) {
	var readers sync.WaitGroup
	var stopped atomic.Bool
	var count atomic.Int64
	for method, url := range map[string]string{
		http.MethodGet:  fmt.Sprintf("http://127.0.0.1:%d/ipfs/", p.ports.gateway),
		http.MethodPost: fmt.Sprintf("http://127.0.0.1:%d/api/v0/cat?arg=", p.ports.proxy),
	} {
		readers.Go(func() {
			for i := 0; !stopped.Load() || i < len(files); i++ {
				f := files[i%len(files)]
				if got, err := readURL(t.Context(), method, url+f.id); err != nil || !bytes.Equal(got, f.data) {
					t.Errorf("%s%s: %d bytes, %v", url, f.id, len(got), err)
					return
				}
				count.Add(1)
			}
		})
	}
	stop = func() int64 { stopped.Store(true); readers.Wait(); return count.Load() }
	t.Cleanup(func() { stop() })
	return stop
}

func readURL(ctx context.Context, method, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(context.WithoutCancel(ctx), method, url, nil)
	if err != nil {
		return nil, err
	}
	response, err := (&http.Client{Timeout: time.Minute}).Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %.300s", response.Status, data)
	}
	return data, err
}

// hasLocally checks that the peer has the files on its own disks.
func (p *testPeer) hasLocally(ctx context.Context, files []storedFile) error {
	for _, f := range files {
		if got, err := p.cat(ctx, f.id); err != nil || !bytes.Equal(got, f.data) {
			return fmt.Errorf("%s: %d bytes, %v", f.id, len(got), err)
		}
	}
	return nil
}

// repaired waits until no block is recorded as lost and the files are pinned.
func (c *testCluster) repaired(p *testPeer, files []storedFile) map[string]float64 {
	c.t.Helper()
	var metrics map[string]float64
	eventually(c.t, 2*time.Minute, "the lost blocks are back", func(ctx context.Context) (err error) {
		if metrics, err = p.metrics(ctx); err == nil && metrics["holdfast_node_damaged_blocks"] > 0 {
			err = fmt.Errorf("%v are missing", metrics["holdfast_node_damaged_blocks"])
		}
		return err
	})
	for _, f := range files {
		c.pinnedOn(p, p, f.id)
	}
	return metrics
}

// loseSecondDisk unmounts a disk while the files are read. An alert must follow, no read may
// fail, and only the disk's blocks may be fetched again. It returns how many bytes the disk had.
func (c *testCluster) loseSecondDisk(t *testing.T, p *testPeer, disks []string, files []storedFile) (lost uint64) {
	t.Helper()
	for _, f := range files {
		c.pinnedOn(c.peers[0], p, f.id)
	}
	remaining := func() uint64 {
		return p.waitDisk(disks[0], api.DiskOK).PackBytes + p.waitDisk(disks[2], api.DiskOK).PackBytes
	}
	lost, stored := p.waitDisk(disks[1], api.DiskOK).PackBytes, remaining()
	before := c.repaired(p, nil)["holdfast_node_fetched_bytes_total"]
	stop := p.readLoad(t, files)
	pullDisk(t, disks[1])
	pulled := time.Now()
	eventually(t, 30*time.Second, "another peer shows the alert", func(ctx context.Context) error {
		alerts, err := c.peers[0].rest.Alerts(ctx)
		if err == nil && !slices.ContainsFunc(alerts, func(a api.Alert) bool { return a.Name == api.AlertDisk && a.Peer == p.id }) {
			err = fmt.Errorf("the alerts are %+v", alerts)
		}
		return err
	})
	alerted := time.Since(pulled)
	eventually(t, 3*time.Minute, "the other disks have the blocks", func(context.Context) error {
		if written := remaining() - stored; written < lost*99/100 {
			return fmt.Errorf("%d of %d bytes are written", written, lost)
		}
		return nil
	})
	took, metrics := time.Since(pulled), c.repaired(p, files)
	fetched, written := metrics["holdfast_node_fetched_bytes_total"]-before, remaining()-stored
	t.Logf("alert after %s, repaired after %s, %d reads; of %d bytes lost, %.0f were fetched for pins and %d written",
		alerted, took, stop(), lost, fetched, written)
	if limit := 1.05 * float64(lost); lost < 60<<20 || fetched > limit || float64(written) > limit {
		t.Errorf("%d bytes were lost, %.0f fetched and %d written", lost, fetched, written)
	}
	if metrics[fmt.Sprintf(`holdfast_disk_state{path=%q,state="missing"}`, disks[1])] != 1 {
		t.Error("the metrics do not show the missing disk")
	}
	return lost
}

// One of three disks is unmounted under load. The peer then starts without it, takes a replacement, and
// retires another. (INV-DISK)
func TestDiskVanishes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	other := c.peers[0]
	p, disks := c.joinWithDisks(t, [3]int{500, 500, 500})
	everywhere := api.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1}
	files := c.addFiles(t, p, 11, everywhere)
	c.loseSecondDisk(t, p, disks, files)

	p.kill()
	p.startReady()
	p.waitDisk(disks[1], api.DiskMissing)
	c.waitHealthy()
	if names, err := os.ReadDir(disks[1]); err != nil || len(names) > 0 {
		t.Errorf("the mount point has %v, %v", names, err)
	}
	if _, text, err := other.ctl(time.Minute, "disks", "retire", p.name, disks[1]); err == nil || !strings.Contains(text, "--force") {
		t.Errorf("retiring the missing disk: %v %s", err, text)
	}
	mountDisk(t, disks[1], 500)
	other.mustCtl(time.Minute, "disks", "use", p.name, disks[1])
	stop := p.readLoad(t, files[:2])
	if text := other.mustCtl(2*time.Minute, "disks", "retire", "--wait", p.name, disks[0]); !strings.Contains(text, "can be taken out") {
		t.Errorf("the retirement says %q", text)
	}
	pullDisk(t, disks[0])
	stop()
	t.Log(other.mustCtl(time.Minute, "disks", "ls"))
	if err := p.hasLocally(t.Context(), files); err != nil {
		t.Error(err)
	}
	if now := c.repaired(p, nil)["holdfast_node_fetched_bytes_total"]; now > 0 {
		t.Errorf("%.0f bytes were fetched since the restart", now)
	}
	if format, err := os.ReadFile(filepath.Join(p.dir, "format")); err != nil || string(format) != "3\n" {
		t.Errorf("the format is %q, %v", format, err)
	}
	c.noPanic()
}

// A disk with more blocks than can be recorded is repaired at the same cost.
func TestLargeDiskVanishes(t *testing.T) {
	if os.Getenv("LARGE_DISKS") == "" {
		t.Skip("it needs 3 GiB of memory; set LARGE_DISKS=1")
	}
	c := newCluster(t, 1, nil)
	p, disks := c.joinWithDisks(t, [3]int{700, 50_000, 700})
	files := c.addFiles(t, p, 50, api.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1})
	if lost := c.loseSecondDisk(t, p, disks, files); len(p.logLines("checking all pins")) > 0 {
		t.Errorf("the loss of %d bytes caused a check of all pins", lost)
	}
	if err := p.hasLocally(t.Context(), files); err != nil {
		t.Error(err)
	}
	c.noPanic()
}

// Pins that do not fit on the remaining disks move to another peer, and can be read meanwhile.
func TestRemainingDisksTooSmall(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, nil)
	p, disks := c.joinWithDisks(t, [3]int{232, 232, 232}) // 160 MiB of each stay free
	files := c.addFiles(t, p, 8, api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2, UserAllocations: []peer.ID{p.id, c.peers[0].id}})
	for _, f := range files {
		c.pinnedOn(c.peers[0], p, f.id)
	}
	pullDisk(t, disks[1])
	pullDisk(t, disks[2])
	p.waitDisk(disks[1], api.DiskMissing)
	p.readLoad(t, files)()
	moved := 0
	eventually(t, 3*time.Minute, "every pin has two complete copies", func(ctx context.Context) (failed error) {
		moved = 0
		for _, f := range files {
			id, _ := api.DecodeCid(f.id) // it is valid
			pin, err := p.rest.Allocation(ctx, id)
			for _, holder := range c.peers {
				if slices.Contains(pin.Allocations, holder.id) {
					err = errors.Join(err, holder.hasLocally(ctx, []storedFile{f}))
				} else if holder == p {
					moved++
				}
			}
			if err != nil || len(pin.Allocations) != 2 {
				return fmt.Errorf("%s is on %v: %v", f.id, pin.Allocations, err)
			}
		}
		return nil
	})
	if t.Logf("%d pins moved", moved); moved == 0 {
		t.Error("no pin has moved")
	}
	c.noPanic()
}

package diskmonitor

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/reserve"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/testing/workertest"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// Each disk problem raises an alert that names its cause.
func TestDisks(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		name                          string
		free, used, max, disk, folder uint64
		write, node                   error
		crowded                       bool
		want, words                   string
	}{
		{name: "all is well", free: 50 << 30, disk: 51 << 30},
		{name: "the disk is full", disk: 160 * mib, want: api.AlertDiskFull, words: "160 MiB of 100 GiB free"},
		{name: "little is left on the disk", free: 300 * mib, disk: 500 * mib, want: api.AlertDiskLow, words: "only 300 MiB"},
		{name: "storage_max is reached", used: 10 << 30, max: 10 << 30, disk: 50 << 30, want: api.AlertDiskFull, words: "10 GiB of 10 GiB (ipfs.storage_max)"},
		{name: "storage_max is near", free: 10 * mib, used: 990 * mib, max: 1000 * mib, disk: 50 << 30, want: api.AlertDiskLow, words: "990 MiB of 1000 MiB (ipfs.storage_max)"},
		{name: "a small storage_max", free: 90 * mib, used: 10 * mib, max: 100 * mib, disk: 50 << 30},
		{name: "storage_max is far, the disk is not", max: 10 << 40, disk: 160 * mib, want: api.AlertDiskFull, words: "of 100 GiB free"},
		{name: "the raft log has no room", free: 50 << 30, disk: 51 << 30, folder: 10 * mib, want: api.AlertFolder, words: "10 MiB free for the Raft log"},
		{name: "read-only", free: 50 << 30, disk: 51 << 30, write: syscall.EROFS, want: api.AlertFolder, words: "read-only file system"},
		{name: "no inodes", disk: 50 << 30, crowded: true, want: api.AlertDiskFull, words: "no free inodes"},
		{name: "a node that is broken", node: errors.New("gone"), disk: 51 << 30},
		{name: "a node that has no room to open", node: errors.New("not open"), disk: 10 * mib, want: api.AlertDiskFull, words: "10 MiB of 100 GiB free. It opens"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.folder == 0 {
				c.folder = 50 << 30
			}
			k := &Monitor{dir: "peer", repository: "repository", storageMax: c.max,
				free: func(context.Context) (uint64, error) { return c.free, c.node },
				used: func(context.Context) (uint64, error) { return c.used, nil },
				space: func(path string) (uint64, uint64, error) {
					if path == "peer" {
						return c.folder, 100 << 30, nil
					}
					return c.disk, 100 << 30, nil
				},
				noInodes: func(string) bool { return c.crowded },
				write:    func(string) error { return c.write }}
			got := k.check(t.Context())
			switch {
			case c.want == "":
				if len(got) != 0 {
					t.Errorf("got %+v", got)
				}
			case len(got) != 1 || got[0].Name != c.want || !strings.Contains(got[0].Message, c.words):
				t.Errorf("got %+v, want %s with %q", got, c.want, c.words)
			}
		})
	}
}

// Without a reserve, an old reserve file is removed.
func TestNoReserve(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, datadir.ReserveFile)
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		InitReserve(nil, dir, slog.New(slog.DiscardHandler))
		if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the file stays: %v", err)
		}
	}
}

// On a tmpfs, space is reserved only if a size is set explicitly.
func TestReserveOnTmpfs(t *testing.T) {
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil || !strings.Contains(string(mounts), " /dev/shm tmpfs ") {
		t.Skip("no tmpfs is known here")
	}
	cfg := config.New()
	if got := ReserveSize(cfg, "/dev/shm"); got != 0 {
		t.Errorf("%d bytes of memory are set aside", got)
	}
	cfg.DiskReserve = 100 << 20
	if got := ReserveSize(cfg, "/dev/shm"); got != 100<<20 {
		t.Errorf("%d bytes are set aside, want 100 MiB", got)
	}
}

// tryWrite leaves no file behind and detects an unwritable directory.
func TestTryWrite(t *testing.T) {
	dir := t.TempDir()
	if err := tryWrite(dir); err != nil {
		t.Error(err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	if tryWrite(filepath.Join(dir, "none")) == nil {
		t.Error("a folder that is not there can be written")
	}
	if free, total, err := reserve.DiskSpace(dir); err != nil || free == 0 || total < free {
		t.Errorf("%d of %d bytes are free, %v", free, total, err)
	}
}

// Preflight warns about disks that are too full for a new peer.
func TestPreflight(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		name, repo, node string
		peer, blocks     uint64 // free, of a volume of 10 GiB each
		want             []string
	}{
		{name: "there is room", peer: 500 * mib},
		{name: "there is next to none", peer: 400 * mib, want: []string{"peer has 400 MiB"}},
		{name: "none for blocks", repo: "/blocks", peer: 500 * mib, blocks: 100 * mib, want: []string{"/blocks has 100 MiB"}},
		{name: "blocks have a disk of their own", repo: "/blocks", peer: 400 * mib, blocks: 500 * mib, want: []string{"peer has 400 MiB"}},
		{name: "blocks are elsewhere", repo: "/blocks", node: "http://node", peer: 500 * mib},
	} {
		cfg := config.New()
		cfg.IPFSRepo, cfg.IPFSNode = c.repo, c.node
		got := preflight(cfg, "peer", func(path string) (free, total uint64, err error) {
			if path == "peer" {
				return c.peer, 10 << 30, nil
			}
			return c.blocks, 10 << 30, nil
		})
		if len(got) != len(c.want) || len(got) > 0 && !strings.HasPrefix(got[0], c.want[0]) {
			t.Errorf("%s: %q", c.name, got)
		}
	}
}

// The alert names an external node's limit, even if the node exceeds it.
func TestExternalStorageMax(t *testing.T) {
	k := &Monitor{nodeMax: func() uint64 { return 10e9 },
		free: func(context.Context) (uint64, error) { return 0, nil },
		used: func(context.Context) (uint64, error) { return 50e9, nil }}
	got := k.checkBlockSpace(t.Context())
	if len(got) != 1 || !strings.Contains(got[0].Message, "50 GB of 10 GB") || !strings.Contains(got[0].Message, "ipfs config Datastore.StorageMax") {
		t.Errorf("got %+v", got)
	}
}

// Space that cannot be measured raises no alert, so it fails the worker.
func TestUnmeasuredSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Monitor{
			free:  func(context.Context) (uint64, error) { return 1 << 40, nil },
			used:  func(context.Context) (uint64, error) { return 0, syscall.EIO },
			space: func(string) (uint64, uint64, error) { return 1 << 40, 1 << 40, nil },
			write: func(string) error { return nil },
		}
		workers := workertest.Start(t, worker.Essential("disks", m.Run))
		synctest.Wait()
		workers.Fails("disks")
	})
}

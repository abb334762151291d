//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// fuseMissing returns why FUSE is unavailable, or "". TestMain prints it as a warning.
func fuseMissing() string {
	device, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err != nil {
		return err.Error()
	}
	defer device.Close()
	if _, err := exec.LookPath("fusermount3"); err != nil {
		return err.Error()
	}
	// The device may exist without permission to mount.
	if out, err := exec.Command("unshare", "-m", "true").CombinedOutput(); err != nil && os.Getuid() == 0 {
		return fmt.Sprintf("%v: %s", err, out)
	}
	return ""
}

// A peer's content can be mounted, synced writes are durable, and no stale mount survives a stop or
// a kill and restart.
func TestMounted(t *testing.T) {
	if fuseMissing() != "" {
		return
	}
	t.Parallel()
	base := t.TempDir()
	at, other := filepath.Join(base, "at"), filepath.Join(base, "other")
	t.Cleanup(func() { // a failed test kills the peer, which leaves its mounts
		for _, folder := range []string{at, other} {
			for _, name := range []string{"ipfs", "ipns", "mfs"} {
				_ = exec.Command("umount", "-l", filepath.Join(folder, name)).Run()
			}
		}
	})
	peer := newCluster(t, 1, map[string]string{"CLUSTER_IPFS_MOUNT": at}).peers[0]
	holds := func(path, want string) {
		t.Helper()
		eventually(t, time.Minute, path+" is there", func(context.Context) error {
			got, err := os.ReadFile(path)
			if err == nil && string(got) != want {
				err = fmt.Errorf("it holds %q", got)
			}
			return err
		})
	}
	free := func(folder string) {
		t.Helper()
		for _, name := range []string{"ipfs", "ipns", "mfs"} {
			if entries, err := os.ReadDir(filepath.Join(folder, name)); err != nil || len(entries) > 0 {
				t.Errorf("%s in %s is not free: %v %v", name, folder, entries, err)
			}
		}
	}

	added := peer.proxied("add?cid-version=1", "of the cluster")
	_, rest, found := strings.Cut(added, `"Hash":"`)
	if !found {
		t.Fatalf("add: %s", added)
	}
	cid, _, _ := strings.Cut(rest, `"`)
	holds(filepath.Join(at, "ipfs", cid), "of the cluster")
	peer.proxied("name/publish?allow-offline=true&arg=/ipfs/"+cid, "")
	holds(filepath.Join(at, "ipns", "local"), "of the cluster")

	large := strings.Repeat("much to write ", 1<<20)
	for name, content := range map[string]string{"folder/note": "written by a program", "large": large} {
		path := filepath.Join(at, "mfs", name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		file, err := os.Create(path)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := file.WriteString(content); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(file.Sync(), file.Close()); err != nil {
			t.Fatal(err)
		}
	}
	if got := peer.proxied("files/read?arg=/folder/note", ""); !strings.Contains(got, "written by a program") {
		t.Errorf("ipfs files read: %s", got)
	}

	peer.kill()
	if _, err := os.ReadDir(filepath.Join(at, "mfs")); err == nil {
		t.Error("a killed peer left nothing behind, so the test shows nothing")
	}
	peer.startReady()
	holds(filepath.Join(at, "mfs", "folder", "note"), "written by a program")
	holds(filepath.Join(at, "mfs", "large"), large)

	if out := peer.mustService("mount", other); !strings.Contains(out, "MFS  mounted at: "+filepath.Join(other, "mfs")) {
		t.Errorf("mount: %s", out)
	}
	free(at)
	holds(filepath.Join(other, "mfs", "folder", "note"), "written by a program")
	if out, err := peer.service("mount", peer.dir); err == nil || !strings.Contains(out, "is not empty") {
		t.Errorf("mounting over the peer's own repository: %v %s", err, out)
	}
	peer.mustService("mount", other)
	peer.mustService("unmount")
	free(other)

	// A process that uses the mount neither delays the peer's shutdown nor hangs.
	peer.mustService("mount")
	used, err := os.Open(filepath.Join(at, "mfs", "large"))
	if err != nil {
		t.Fatal(err)
	}
	defer used.Close()
	if took, err := peer.stop(30 * time.Second); err != nil {
		t.Errorf("stop: %v after %s", err, took)
	}
	free(at)
	if _, err := used.ReadAt(make([]byte, 1<<16), 8<<20); err == nil {
		t.Error("a file of a stopped peer can still be read")
	}
}

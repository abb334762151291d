//go:build e2e

package e2e

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"
	"golang.org/x/sys/unix"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// loopDisk is an ext4 image that holds a peer's data directory.
type loopDisk struct {
	*testPeer
	image, mountPoint string
}

func newPeerOnLoopDisk(t *testing.T) loopDisk {
	t.Helper()
	fixture.Need(t, "mkfs.ext4")
	base, err := filepath.EvalSymlinks(workDir(t))
	if err != nil {
		t.Fatal(err)
	}
	d := loopDisk{newPeer(t, base, "peer0", nil), filepath.Join(base, "disk.img"), filepath.Join(base, "disk")}
	d.dir = filepath.Join(d.mountPoint, "peer0")
	d.env["CLUSTER_DIR"] = d.dir
	if out, err := exec.Command("mkfs.ext4", "-q", d.image, "1G").CombinedOutput(); err != nil {
		t.Fatalf("mkfs.ext4: %v: %s", err, out)
	}
	if err := d.mount(); err != nil {
		fixture.Missing(t, "this test needs a loop device: %v", err)
	}
	t.Cleanup(func() {
		d.cleanup()
		d.unmount()
	})
	return d
}

// mount turns off the periodic commit and the flush on rename, so that only what is synced survives.
func (d loopDisk) mount() error {
	if out, err := exec.Command("mount", "-o", "loop,X-mount.mkdir,commit=600,noauto_da_alloc", d.image, d.mountPoint).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// unmount is lazy, because a process that a parallel test is starting may briefly hold a descriptor.
func (d loopDisk) unmount() {
	if err := unix.Unmount(d.mountPoint, unix.MNT_DETACH); err != nil {
		d.t.Errorf("unmount %s: %v", d.mountPoint, err)
	}
}

// shutDown makes the file system drop everything that it has not written.
func (d loopDisk) shutDown() error {
	const ext4Shutdown, noLogFlush = 0x8004587d, 2
	fd, err := unix.Open(d.mountPoint, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	var stat unix.Stat_t
	if err := unix.Fstat(fd, &stat); err != nil {
		return err
	}
	// On any other device, the call would stop a file system of the machine.
	backing, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/loop/backing_file", unix.Major(stat.Dev), unix.Minor(stat.Dev)))
	if err != nil || strings.TrimSpace(string(backing)) != d.image {
		return fmt.Errorf("%s is not on the test's image: %q, %v", d.mountPoint, backing, err)
	}
	return unix.IoctlSetPointerInt(fd, ext4Shutdown, noLogFlush)
}

// cutPower restarts the peer with only what had reached the disk.
func (d loopDisk) cutPower() {
	d.t.Helper()
	d.kill()
	if err := d.shutDown(); err != nil {
		d.t.Fatal(err)
	}
	d.unmount()
	// Continue on a copy: a mount namespace that a parallel test has created keeps the old device in use.
	if out, err := exec.Command("sh", "-c", `cp --sparse=always "$0" "$0.new" && mv "$0.new" "$0"`, d.image).CombinedOutput(); err != nil {
		d.t.Fatalf("copy the image: %v: %s", err, out)
	}
	if err := d.mount(); err != nil {
		d.t.Fatal(err)
	}
	d.startReady()
}

// proxiedMatch runs a Kubo command and returns the first match of pattern in its response.
func (p *testPeer) proxiedMatch(target, upload, pattern string) string {
	p.t.Helper()
	answer := p.proxied(target, upload)
	found := regexp.MustCompile(pattern).FindString(answer)
	if found == "" || !strings.Contains(answer, "200 OK") {
		p.t.Errorf("%s: no %s in %.500s", target, pattern, answer)
	}
	return found
}

func TestPowerCutAfterFirstStart(t *testing.T) {
	t.Parallel()
	p := newPeerOnLoopDisk(t)
	p.mustService("init", "--private")
	p.startReady()
	id := p.proxiedMatch("config?arg=Identity.PeerID", "", `12D3\w+`)
	p.cutPower()
	p.proxiedMatch("config?arg=Identity.PeerID", "", id)
}

// A sync of the block database covers all earlier writes, so each kind of write has a cut of its own.
func TestPowerCutAfterWrites(t *testing.T) {
	t.Parallel()
	p := newPeerOnLoopDisk(t)
	p.mustService("init", "--private")
	p.startReady()
	if out, err := exec.Command("sync", "--file-system", p.dir).CombinedOutput(); err != nil {
		t.Fatalf("sync: %v: %s", err, out)
	}

	p.proxiedMatch("key/gen?local=true&arg=first", "", `k51\w+`)
	renamed := p.proxiedMatch("key/rename?arg=first&arg=site", "", `k51\w+`)
	imported := p.proxiedMatch("key/import?local=true&arg=imported", string(newIPNSKey(t)), `k51\w+`)
	p.proxiedMatch("name/publish?key=site&arg=/ipfs/bafkqaaa", "", renamed)
	large := p.proxiedMatch("block/put", strings.Repeat("a block for a pack file ", 10_000), `bafk\w+`)
	p.cutPower()
	p.proxiedMatch("key/list", "", renamed)
	p.proxiedMatch("key/list", "", imported)
	p.proxiedMatch("name/resolve?arg="+renamed, "", "bafkqaaa")
	p.proxiedMatch("block/stat?offline=true&arg="+large, "", "240000")

	root := rawCid(t, 1, 1)
	root.Cid, _ = root.Prefix().Sum([]byte("imported")) // the prefix is valid
	p.proxiedMatch("dag/import?pin-roots=false", carOfBlock(root, "imported"), "OK")
	p.cutPower()
	p.proxiedMatch("block/get?offline=true&arg="+root.String(), "", "imported")

	p.proxiedMatch("files/mkdir?arg=/folder", "", "OK")
	p.proxiedMatch("pin/remote/service/add?arg=other&arg=http://127.0.0.1:1&arg=key", "", "OK")
	p.cutPower()
	p.proxiedMatch("files/ls", "", "folder")
	p.proxiedMatch("pin/remote/service/ls", "", "other")
}

// carOfBlock returns a CAR with one short block as its root.
func carOfBlock(root api.Cid, data string) string {
	sized := func(s string) string { return string([]byte{byte(len(s))}) + s }
	return sized("\xa2\x65roots\x81\xd8\x2a\x58"+sized("\x00"+root.KeyString())+"\x67version\x01") + sized(root.KeyString()+data)
}

func newIPNSKey(t *testing.T) []byte {
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	data, err := crypto.MarshalPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// A peer starts with its blocks, although an older release's files were emptied by a power cut.
func TestEmptyRepositoryFiles(t *testing.T) {
	t.Parallel()
	p := newCluster(t, 1, nil).peers[0]
	root := p.proxiedMatch("add?cid-version=1", "kept content", `bafk\w+`)
	p.kill()
	for _, name := range []string{"config", "version", "datastore_spec", "keystore/key_onuxizi"} { // the key "site"
		if err := os.WriteFile(filepath.Join(p.dir, "ipfs", name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p.startReady()
	p.proxiedMatch("cat?offline=true&arg="+root, "", "kept content")
	p.proxiedMatch("key/gen?local=true&arg=site", "", `k51\w+`)
}

// After several small syncs the logs overwrite zeros, without a commit of the file system's journal.
func TestPowerCutAfterSmallAdds(t *testing.T) {
	t.Parallel()
	p := newPeerOnLoopDisk(t)
	p.mustService("init", "--private")
	p.startReady()
	var roots []string
	for range 2 {
		for range 25 {
			roots = append(roots, p.proxiedMatch("add?cid-version=1", fmt.Sprintf("%05000d", len(roots)), `bafk\w+`))
		}
		p.cutPower()
		for _, root := range roots {
			p.proxiedMatch("block/stat?offline=true&arg="+root, "", "5000")
			(&testCluster{t: t}).pinnedOn(p.testPeer, p.testPeer, root)
		}
	}
}

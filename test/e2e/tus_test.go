//go:build e2e

package e2e

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// randomUpload writes a file of pseudo-random bytes and returns its path.
func randomUpload(t *testing.T, seed byte, size int) string {
	t.Helper()
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(data)
	path := filepath.Join(t.TempDir(), "upload.bin")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// uploadRelay forwards connections to a peer's REST API and counts the bytes that clients send. When
// the count reaches cutAt, it calls onCut and breaks that connection.
type uploadRelay struct {
	url  string
	sent atomic.Int64
}

func newUploadRelay(t *testing.T, p *testPeer, cutAt int64, onCut func()) *uploadRelay {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	r := &uploadRelay{url: "http://" + listener.Addr().String()}
	forward := func(from net.Conn) {
		defer from.Close()
		to, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", p.ports.rest))
		if err != nil {
			return
		}
		defer to.Close()
		go func() { _, _ = io.Copy(from, to); from.Close() }()
		for buf := make([]byte, 32<<10); ; {
			n, err := from.Read(buf)
			if _, failed := to.Write(buf[:n]); err != nil || failed != nil {
				return
			}
			if sent := r.sent.Add(int64(n)); sent >= cutAt && sent-int64(n) < cutAt {
				onCut()
				return
			}
		}
	}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go forward(conn)
		}
	}()
	return r
}

// tuspyScript uploads a file, or continues the upload at a given URL. It prints the URL and the
// offset at which it began, then "cut" or the CID.
const tuspyScript = `
import sys, requests
from tusclient import client, exceptions
base, token, path, url = sys.argv[1:]
headers = {"Authorization": "Bearer " + token}
uploader = client.TusClient(base + "/uploads", headers=headers).uploader(
    path, url=url or None, chunk_size=4 << 20, metadata={"filename": "upload.bin", "name": "by tuspy"})
if not url:
    uploader.set_url(uploader.create_url())
print(uploader.url, uploader.offset)
try:
    uploader.upload()
    print(requests.head(uploader.url, headers=headers).headers["X-Cluster-Cid"])
except exceptions.TusCommunicationError:
    print("cut")
`

const debianPython = "/usr/bin/python3"

func needTuspy(t *testing.T) {
	t.Helper()
	if out, err := exec.Command(debianPython, "-c", "import tusclient.client").CombinedOutput(); err != nil {
		fixture.Missing(t, "install the Debian package python3-tuspy: %v %s", err, out)
	}
}

// An independent tus client resumes an upload that was cut in the middle of a request, after the peer was killed.
func TestTuspy(t *testing.T) {
	needTuspy(t)
	t.Parallel()
	const size, cutAt = 10 << 20, 6 << 20
	p := newCluster(t, 1, nil).peers[0]
	p.mustCtl(time.Minute, "namespace", "create", "acme", "--max-bytes", "11MiB")
	token := p.mustCtl(time.Minute, "token", "create", "--namespace", "acme", "--scope", "add", "-Q")
	path, relay := randomUpload(t, 1, size), newUploadRelay(t, p, cutAt, func() {})
	upload := func(url string) (at string, offset int, result string) {
		out, err := exec.CommandContext(t.Context(), debianPython, "-c", tuspyScript, relay.url, token, path, url).CombinedOutput()
		if _, scanErr := fmt.Sscan(string(out), &at, &offset, &result); err != nil || scanErr != nil {
			t.Fatalf("tuspy: %v\n%s", err, out)
		}
		return at, offset, result
	}
	url, _, result := upload("")
	if result != "cut" {
		t.Fatalf("the first attempt ended with %s", result)
	}
	p.kill()
	p.startReady()
	_, offset, root := upload(url)
	if offset < 4<<20 || offset > cutAt+64<<10 {
		t.Errorf("resumed at %d after a cut at %d", offset, cutAt)
	}
	if want := p.mustCtl(time.Minute, "add", "-Q", "--no-pin", path); root != want {
		t.Errorf("uploaded %s; a plain add gives %s", root, want)
	}
	pin, err := p.rest.In("acme").Allocation(t.Context(), uploadedRoot(t, root))
	if err != nil || pin.Name != "by tuspy" {
		t.Errorf("pin %+v, %v", pin, err)
	}
}

// add --resume continues after the command was killed, and after a broken connection.
func TestAddResume(t *testing.T) {
	t.Parallel()
	const size = 24 << 20
	p := newCluster(t, 1, nil).peers[0]
	home := t.TempDir()
	for i, kill := range []bool{true, false} {
		path := randomUpload(t, byte(i), size)
		var running atomic.Pointer[os.Process]
		relay := newUploadRelay(t, p, size/2, func() {
			if kill {
				_ = running.Load().Kill()
			}
		})
		add := func() (string, error) {
			var out strings.Builder
			cmd := exec.CommandContext(t.Context(), ctlBin, "--host", relay.url, "add", "--resume", "-Q", "-w", "--cid-version", "1", path)
			cmd.Env, cmd.Stdout, cmd.Stderr = []string{"HOME=" + home}, &out, &out
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			running.Store(cmd.Process)
			err := cmd.Wait()
			return strings.TrimSpace(out.String()), err
		}
		if kill {
			if out, err := add(); err == nil {
				t.Fatalf("the command was not killed: %s", out)
			}
		}
		root, err := add()
		if err != nil || relay.sent.Load() > size*5/4 {
			t.Fatalf("killed %v: sent %d bytes for %d: %v %s", kill, relay.sent.Load(), size, err, root)
		}
		if _, err := p.rest.Allocation(t.Context(), uploadedRoot(t, root)); err != nil {
			t.Error(err)
		}
		if want := p.mustCtl(time.Minute, "add", "-Q", "-w", "--cid-version", "1", path); root != want {
			t.Errorf("killed %v: uploaded %s; a plain add gives %s", kill, root, want)
		}
	}
}

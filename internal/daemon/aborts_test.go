package daemon

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// aborted uploads two files and resets the connection during the second, once the first is
// acknowledged.
func aborted(listener, path string, seed uint64, size int) error {
	at, err := multiaddr.NewMultiaddr(listener)
	if err != nil {
		return err
	}
	conn, err := manet.Dial(at)
	if err != nil {
		return err
	}
	defer conn.Close()
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16)}).Read(content) // never fails
	body := &bytes.Buffer{}
	form := multipart.NewWriter(body)
	for _, name := range []string{"first", "second"} {
		part, err := form.CreateFormFile("file", name)
		if err == nil {
			_, err = part.Write(content)
		}
		if err != nil {
			return err
		}
	}
	if _, err := fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n%s",
		path, conn.RemoteAddr(), form.FormDataContentType(), 3*size+4096, body); err != nil {
		return err
	}
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return err
	}
	if line, err := bufio.NewReader(answer.Body).ReadString('\n'); err != nil || answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %q, %v", answer.Status, line, err)
	}
	return conn.(interface{ SetLinger(int) error }).SetLinger(0)
}

// Aborted uploads leave behind no goroutines, memory, spool space or uncollectable blocks.
func TestAbortedUploads(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "peer")
	if _, err := datadir.Bootstrap(dir); err != nil {
		t.Fatal(err)
	}
	embedded := func(_ datadir.Peer, wanted contract.Wanted) (Node, error) {
		return node.New(node.Config{Dir: filepath.Join(dir, "ipfs"), Wanted: func() contract.Wanted { return wanted }, LeaseLinger: time.Millisecond}, nil)
	}
	if err := runWith(t, dir, embedded, func(d *Daemon) error { return abortUploads(t, d) }); err != nil {
		t.Fatal(err)
	}
}

func abortUploads(t *testing.T, d *Daemon) error {
	objects := func() uint64 {
		stat, err := d.node.RepoStat(t.Context())
		if err != nil {
			t.Error(err)
		}
		return stat.NumObjects
	}
	abort := func(seed uint64, size int) error {
		if seed%2 == 0 {
			return aborted(d.rest.Addrs()[0], "/add?progress=true", seed, size)
		}
		return aborted(d.proxy.Addrs()[0], "/api/v0/add?progress=true", seed, size)
	}
	before, seed := objects(), uint64(1000)
	for objects() == before { // large files are written before they are complete
		if err := abort(seed, 2<<20); err != nil {
			return err
		}
		seed++
	}
	goroutines := runtime.NumGoroutine()
	var clients errgroup.Group
	clients.SetLimit(16)
	for seed := range uint64(1000) {
		clients.Go(func() error { return abort(seed, 1000+int(seed)*7) })
	}
	if err := clients.Wait(); err != nil {
		return err
	}
	const others = 50 // the node's transient goroutines
	left := func() string {
		memory, files := d.spools.Used()
		memory += d.memory.Used()
		if now := runtime.NumGoroutine(); now > goroutines+others || memory+files > 0 {
			return fmt.Sprintf("%d goroutines of %d, %d bytes of memory and %d of files", now, goroutines, memory, files)
		}
		return ""
	}
	for tries := 0; left() != ""; tries++ {
		if tries == 1000 || !backoff.Sleep(t.Context(), 20*time.Millisecond) {
			buf := make([]byte, 1<<20)
			t.Fatalf("%s are left\n%s", left(), buf[:runtime.Stack(buf, true)])
		}
	}
	if spooled, err := os.ReadDir(filepath.Join(d.opts.Dir, "spool")); err != nil || len(spooled) > 0 {
		t.Errorf("spools are left: %v, %v", spooled, err)
	}
	if err := d.node.GC(t.Context(), nil); err != nil {
		return err
	}
	if after := objects(); after != before {
		t.Errorf("there were %d blocks, and %d are left after a collection", before, after)
	}
	return addComplete(d)
}

// addComplete adds a file.
func addComplete(d *Daemon) error {
	body := &bytes.Buffer{}
	form := multipart.NewWriter(body)
	part, err := form.CreateFormFile("file", "whole")
	if err == nil {
		_, err = io.WriteString(part, "content")
	}
	if err == nil {
		err = form.Close()
	}
	if err != nil {
		return err
	}
	_, address, err := manet.DialArgs(multiaddr.StringCast(d.rest.Addrs()[0]))
	if err != nil {
		return err
	}
	answer, err := http.Post("http://"+address+"/add", form.FormDataContentType(), body)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if text, err := io.ReadAll(answer.Body); err != nil || answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s, %v", answer.Status, text, err)
	}
	return nil
}

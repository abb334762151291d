package ipfsproxy

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"mime/multipart"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/spool"
)

// verboseAdder emits a number of outputs before reading the upload, and then calls after.
type verboseAdder struct {
	outputs int
	after   func() error
}

func (a verboseAdder) Add(_ context.Context, _ *multipart.Reader, _ api.AddParams, emit func(api.AddedOutput) error) error {
	for range a.outputs {
		if err := emit(api.AddedOutput{Name: strings.Repeat("n", 1000), Bytes: 1}); err != nil {
			return err
		}
	}
	return a.after()
}

func nothing() error { return nil }

// spoolServer returns a server and a WaitGroup that tracks its running handlers.
func spoolServer(t *testing.T, deps Deps) (*httptest.Server, *sync.WaitGroup) {
	t.Helper()
	cluster := newFakeCluster()
	deps.Service, deps.HoldOff = cluster, cluster.lease
	if deps.Node == nil {
		deps.Node = &fakeNode{}
	}
	handler := New(deps, Config{})
	var handling sync.WaitGroup
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handling.Add(1)
		defer handling.Done()
		defer func() {
			err := recover()
			if err != nil && err != http.ErrAbortHandler {
				t.Errorf("%s: %v", r.URL, err)
			}
			if err != nil {
				panic(err)
			}
		}()
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server, &handling
}

func diskSpools(t *testing.T) *spool.Store {
	t.Helper()
	s, err := spool.Open(t.TempDir(), spool.Limits{Memory: 1})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func checkSpoolsEmpty(t *testing.T, name string, spools *spool.Store) {
	t.Helper()
	if memory, files := spools.Used(); memory != 0 || files != 0 {
		t.Errorf("%s: %d bytes of memory and %d of files were not given back", name, memory, files)
	}
}

// memFile is an in-memory file that can be made to fail.
type memFile struct {
	data    []byte
	reading error
}

func (f *memFile) WriteAt(p []byte, off int64) (int, error) {
	f.data = append(f.data[:off], p...)
	return len(p), nil
}

func (f *memFile) ReadAt(p []byte, off int64) (int, error) {
	if f.reading != nil {
		return 0, f.reading
	}
	return bytes.NewReader(f.data).ReadAt(p, off)
}

func (f *memFile) Truncate(int64) error { return nil }
func (f *memFile) Close() error         { return nil }

// An add whose outputs overflow the spool fails with that reason, never as a truncated success.
func TestSpoolFullDuringAdd(t *testing.T) {
	for name, spools := range map[string]*spool.Store{
		"disk is full":                    spool.New(func() (spool.File, error) { return nil, syscall.ENOSPC }, spool.Limits{Memory: 1}),
		"read the response while sending": spool.New(nil, spool.Limits{Memory: 1}),
		"it cannot be read":               spool.New(func() (spool.File, error) { return &memFile{reading: errors.New("it cannot be read")}, nil }, spool.Limits{Memory: 1}),
	} {
		for _, version := range []string{"HTTP/1.1", "HTTP/1.0"} {
			for _, query := range []string{"", "?progress=true"} {
				server, _ := spoolServer(t, Deps{Adder: verboseAdder{3000, nothing}, Spools: spools})
				status, body, err := rawStatus(t, server, uploadOf("/api/v0/add"+query, version, 1, "x"))
				if whole := err == nil && status == http.StatusOK; whole {
					t.Errorf("%s, %s, %q: %d with %d bytes, %v", name, version, query, status, len(body), err)
				}
				if status != http.StatusOK && !strings.Contains(body, name) {
					t.Errorf("%s, %s, %q: %d %.300q", name, version, query, status, body)
				}
				checkSpoolsEmpty(t, name, spools)
			}
		}
	}
}

// A directory of millions of files has a longer response than a spool holds, so it must begin during the upload.
func TestLongAddResponseBeginsDuringUpload(t *testing.T) {
	const outputs = 700
	spools, err := spool.Open(t.TempDir(), spool.Limits{Each: 1 << 20, Small: 1})
	if err != nil {
		t.Fatal(err)
	}
	begun := make(chan struct{})
	server, handling := spoolServer(t, Deps{Spools: spools, Adder: verboseAdder{outputs, func() error {
		select {
		case <-begun:
			return nil
		case <-time.After(30 * time.Second):
			return errors.New("the response has not begun")
		}
	}}})
	conn, err := net.Dial("tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	direct := strings.Replace(uploadOf("/api/v0/add", "HTTP/1.1", 1, "x"), "Host: x", "Host: "+conn.RemoteAddr().String(), 1)
	if _, err := io.WriteString(conn, direct); err != nil {
		t.Fatal(err)
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if close(begun); err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(response.Body)
	if lines := bytes.Count(body, []byte("\n")); err != nil || response.StatusCode != http.StatusOK || lines != outputs {
		t.Errorf("%s with %d lines, %v: %.100s", response.Status, lines, err, body)
	}
	handling.Wait()
	checkSpoolsEmpty(t, "a long add", spools)
}

// A node response that overflows the spool is streamed to an HTTP/1.0 client.
func TestSpoolFullForHTTP10Client(t *testing.T) {
	text := strings.Repeat("0123456789abcdef", 1<<16)
	spools := spool.New(nil, spool.Limits{Memory: 100_000})
	server, _ := spoolServer(t, Deps{Spools: spools, Node: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for piece := []byte(text); len(piece) > 0; piece = piece[4096:] {
			_, _ = w.Write(piece[:4096])
		}
	})})
	status, got, err := rawStatus(t, server, "POST /api/v0/cat?arg=x HTTP/1.0\r\nHost: x\r\n\r\n")
	if err != nil || status != http.StatusOK || got != text {
		t.Errorf("%d with %d bytes, %v", status, len(got), err)
	}
	checkSpoolsEmpty(t, "an old client", spools)
}

// An add releases its spool space however it ends.
func TestSpoolSpaceIsReleased(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func() error{
		"disconnect": nil,
		"success":    nothing,
		"failure":    func() error { return errors.New("it broke") },
		"panic":      func() error { panic(http.ErrAbortHandler) },
	} {
		for _, version := range []string{"HTTP/1.1", "HTTP/1.0"} {
			for _, query := range []string{"", "?progress=true"} {
				spools := diskSpools(t)
				written, gone := make(chan struct{}), make(chan struct{})
				server, handling := spoolServer(t, Deps{Spools: spools, Adder: verboseAdder{12_000, func() error {
					close(written)
					<-gone
					if end == nil {
						return nil
					}
					return end()
				}}})
				conn, err := net.Dial("tcp", server.Listener.Addr().String())
				if err != nil {
					t.Fatal(err)
				}
				if _, err := io.WriteString(conn, uploadOf("/api/v0/add"+query, version, 1, "x")); err != nil {
					t.Fatal(err)
				}
				<-written
				if _, files := spools.Used(); files == 0 {
					t.Errorf("%s, %s, %q: nothing was kept in a file", name, version, query)
				}
				if end == nil {
					_ = conn.Close()
				} else {
					go func() { _, _ = io.Copy(io.Discard, conn) }()
				}
				close(gone)
				handling.Wait()
				checkSpoolsEmpty(t, name+", "+version+", "+query, spools)
				_ = conn.Close()
			}
		}
	}
}

package client_test

import (
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// transport is an http.RoundTripper backed by a function.
type transport func(*http.Request) error

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := t(r); err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: http.StatusNoContent, Header: http.Header{}, Body: http.NoBody, Request: r}, nil
}

// dirOfFiles creates a directory of files with the same content.
func dirOfFiles(t testing.TB, count int, content []byte) string {
	dir := t.TempDir()
	for i := range count {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("f%05d", i)), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// net/http sends each read as its own chunk and system call, so small files must be batched.
func TestSmallFilesAreBatched(t *testing.T) {
	const files = 500
	if reads := readsOf(t, files, nil); reads > files/10 {
		t.Errorf("%d small files took %d reads", files, reads)
	}
	// Files from a slow disk are flushed periodically, because a peer aborts a stalled upload.
	synctest.Test(t, func(t *testing.T) {
		const files = 10
		if reads := readsOf(t, files, func(int64) { time.Sleep(time.Minute) }); reads < files {
			t.Errorf("%d files that took a minute each were sent in %d pieces", files, reads)
		}
	})
}

// readsOf adds small files and counts the reads of the request body.
func readsOf(t *testing.T, files int, progress func(int64)) (reads int) {
	t.Helper()
	dir := dirOfFiles(t, files, make([]byte, 1000))
	carry := transport(func(r *http.Request) error {
		buf := make([]byte, 32<<10)
		for {
			n, err := r.Body.Read(buf)
			if n > 0 {
				reads++
			}
			if errors.Is(err, io.EOF) {
				return nil
			}
			if err != nil {
				return err
			}
		}
	})
	c := connect(t, client.Config{HTTPClient: &http.Client{Transport: carry}})
	if err := c.AddPaths(t.Context(), client.Files{Paths: []string{dir}, Recursive: true, Progress: progress}, api.NewAddParams(), nil); err != nil {
		t.Fatal(err)
	}
	return reads
}

// Data from stdin is flushed before the next read, which may block.
func TestStdinIsFlushed(t *testing.T) {
	in, input := io.Pipe()
	checkFlushed(t, client.Files{Paths: []string{"-"}, Stdin: in}, input)
}

func TestPipeIsFlushed(t *testing.T) {
	in, input, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	path := fmt.Sprint("/dev/fd/", in.Fd())
	if _, err := os.Stat(path); err != nil {
		t.Skip(err)
	}
	checkFlushed(t, client.Files{Paths: []string{path}}, input)
}

// checkFlushed adds files, and expects each write to input to arrive before the next.
func checkFlushed(t *testing.T, files client.Files, input io.WriteCloser) {
	defer time.AfterFunc(20*time.Second, func() { input.Close() }).Stop() // fail instead of blocking
	carry := transport(func(r *http.Request) error {
		_, params, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
		if err != nil {
			return err
		}
		part, err := multipart.NewReader(r.Body, params["boundary"]).NextPart()
		if err != nil {
			return err
		}
		for _, word := range []string{"one", "two"} {
			if _, err := io.WriteString(input, word); err != nil {
				return err
			}
			got := make([]byte, len(word))
			if _, err := io.ReadFull(part, got); err != nil || string(got) != word {
				return fmt.Errorf("%q, %v", got, err)
			}
		}
		input.Close()
		rest, err := io.ReadAll(part)
		if err != nil || len(rest) > 0 {
			return fmt.Errorf("then %q, %v", rest, err)
		}
		return nil
	})
	c := connect(t, client.Config{HTTPClient: &http.Client{Transport: carry}})
	if err := c.AddPaths(t.Context(), files, api.NewAddParams(), nil); err != nil {
		t.Fatal(err)
	}
}

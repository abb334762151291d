package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

const uploadedCid = "bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy"

// fakeUploads records the requests of uploads of 10 bytes. While full is set, it refuses the second half.
type fakeUploads struct {
	restapi.Uploads

	mu       sync.Mutex
	full     bool
	offsets  []int // by upload
	requests []string
}

func (f *fakeUploads) CreateURL(_ context.Context, grant api.UploadGrant, expiry time.Duration) (api.UploadURL, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests = append(f.requests, fmt.Sprint(grant.MaxBytes, " ", expiry, " ", strings.Contains(grant.Query, "name=avatar")))
	return api.UploadURL{Path: "/upload/secret"}, nil
}

func (f *fakeUploads) ServeResumable(w http.ResponseWriter, r *http.Request, id string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	body, _ := io.ReadAll(r.Body)
	f.requests = append(f.requests, strings.TrimSpace(r.Method+" "+id+" "+string(body)))
	at, _ := strconv.Atoi(id)
	switch r.Method {
	case http.MethodPost:
		w.Header().Set("Location", "/uploads/"+strconv.Itoa(len(f.offsets)))
		f.offsets = append(f.offsets, 0)
	case http.MethodHead:
		w.Header().Set("Upload-Offset", strconv.Itoa(f.offsets[at]))
	case http.MethodPatch:
		if f.full {
			f.offsets[at] = 5
			return api.Errorf(api.CodeNoSpace, "the disk is full")
		}
		w.Header().Set(api.HeaderUploadCid, uploadedCid)
	}
	return nil
}

// serve returns a function that runs a command and checks its exit code and its requests.
func (f *fakeUploads) serve(t *testing.T) func(code int, requests []string, args ...string) string {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", "")
	cluster := newFakeCluster()
	server := httptest.NewServer(restapi.New(cluster, cluster, restapi.Config{Uploads: f}))
	t.Cleanup(server.Close)
	return func(code int, requests []string, args ...string) string {
		t.Helper()
		var out bytes.Buffer
		p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &out, Err: &out}}
		got := p.run(t.Context(), append([]string{"cluster-ctl", "--host", server.URL}, args...))
		f.mu.Lock()
		defer f.mu.Unlock()
		if got != code || !slices.Equal(f.requests, requests) {
			t.Fatalf("%q: exit code %d after %q, want %d after %q\n%s", args, got, f.requests, code, requests, &out)
		}
		f.requests = nil
		return out.String()
	}
}

func writeUpload(t *testing.T, path, content string, modified time.Time) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(path, modified, modified); err != nil {
		t.Fatal(err)
	}
}

func TestAddResume(t *testing.T) {
	f := &fakeUploads{full: true}
	run, path := f.serve(t), filepath.Join(t.TempDir(), "file")
	writeUpload(t, path, "0123456789", time.Unix(1e9, 0))
	if out := run(exitPeerError, []string{"POST", "PATCH 0 0123456789"}, "add", "--resume", path); !strings.Contains(out, "same command") {
		t.Errorf("the error does not say how to continue: %s", out)
	}
	// Another option or other content starts over.
	add := []string{"add", "--resume", "--expire-in", "1h", path}
	run(exitPeerError, []string{"DELETE 0", "POST", "PATCH 1 0123456789"}, add...)
	writeUpload(t, path, "abcdefghij", time.Unix(1e9, 1e6))
	run(exitPeerError, []string{"DELETE 1", "POST", "PATCH 2 abcdefghij"}, add...)
	f.full = false
	if out := run(exitOK, []string{"HEAD 2", "PATCH 2 fghij"}, add...); out != "added "+uploadedCid+" file\n" {
		t.Errorf("printed %q", out)
	}
	run(exitOK, []string{"POST", "PATCH 3 abcdefghij"}, add...) // the state is gone

	for _, paths := range [][]string{{"-"}, {filepath.Dir(path)}, {path, path}, {path + ".missing"}} {
		run(exitLocalError, nil, append([]string{"add", "--resume"}, paths...)...)
	}
}

func TestReadsOfAChangedFileFail(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	writeUpload(t, path, "old", time.Unix(1e9, 0))
	file, err := openUnchanging(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	writeUpload(t, path, "new", time.Unix(1e9+1, 0))
	if n, err := file.ReadAt(make([]byte, 3), 0); n != 0 || err == nil {
		t.Errorf("read %d bytes, %v", n, err)
	}
}

func TestUploadURLCreate(t *testing.T) {
	run := new(fakeUploads).serve(t)
	out := run(exitOK, []string{"1024 48h0m0s true"}, "upload-url", "create", "--max-size", "1KiB", "--expiry", "2d", "--name", "avatar")
	if !strings.HasPrefix(out, "http://127.0.0.1:") || !strings.HasSuffix(out, "/upload/secret\n") {
		t.Errorf("printed %q", out)
	}
	run(exitOK, []string{"0 15m0s false"}, "upload-url", "create")
	run(exitPeerError, nil, "upload-url", "create", "--expiry", "8d")
	for _, args := range [][]string{{"file"}, {"--max-size", "much"}, {"--expiry", "0s"}} {
		run(exitLocalError, nil, append([]string{"upload-url", "create"}, args...)...)
	}
}

package main

import (
	"archive/zip"
	"bytes"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestBundleIsSavedWholeOrNotAtAll(t *testing.T) {
	t.Parallel()
	var whole bytes.Buffer
	archive := zip.NewWriter(&whole)
	entry, _ := archive.Create(api.BundleManifestFile)
	_, err := entry.Write([]byte(`{"peers":[{"peername":"a"},{"peername":"b","error":"down\u001b[2J"}]}`))
	path := filepath.Join(t.TempDir(), "debug.zip")
	if err = errors.Join(err, archive.Close(), os.WriteFile(path, []byte("old"), 0o644)); err != nil {
		t.Fatal(err)
	}
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Content-Size", "0")
		switch {
		case requests.Add(1)%3 != 0: // two of three peers behind a load balancer are older
			http.NotFound(w, r)
		case r.URL.Query().Get("profile") == "1s":
			w.Write(whole.Bytes()[:whole.Len()-10])
		default:
			w.Write(whole.Bytes())
		}
	}))
	defer server.Close()
	for _, tc := range []struct{ flags, says, content string }{
		{"", "exists", "old"},
		{"--force --profile 2m", "from 0s to 1m", "old"},
		{"--force --profile 1s", "not a complete bundle", "old"},
		{"--force", "1 of 2.\nb is incomplete: down", whole.String()},
	} {
		args := append([]string{"--host", server.URL, "debug", "bundle", "-o", path}, strings.Fields(tc.flags)...)
		out, err := exec.CommandContext(t.Context(), "cluster-ctl", args...).CombinedOutput()
		content, _ := os.ReadFile(path)
		files, _ := os.ReadDir(filepath.Dir(path))
		if (err != nil) != (tc.content == "old") || !strings.Contains(string(out), tc.says) || bytes.ContainsRune(out, 0x1b) ||
			string(content) != tc.content || len(files) != 1 {
			t.Errorf("%q: %v, %q; the directory has %v, and the file %d bytes", tc.flags, err, out, files, len(content))
		}
	}
	if info, err := os.Stat(path); err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
		t.Errorf("the file is not private: %v, %v", info, err)
	}
}

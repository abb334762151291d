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
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestBundleFollowsASymlinkOnlyWithForce(t *testing.T) {
	t.Parallel()
	var bundle bytes.Buffer
	archive := zip.NewWriter(&bundle)
	entry, _ := archive.Create(api.BundleManifestFile)
	if _, err := entry.Write([]byte("{}")); errors.Join(err, archive.Close()) != nil {
		t.Fatal("cannot build the bundle")
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Content-Size", "0")
		w.Write(bundle.Bytes())
	}))
	defer server.Close()
	for _, tc := range []struct{ target, flags, says, content string }{
		{"file", "", "exists", "old"},
		{"absent", "", "exists", ""},
		{"link", "", "exists", ""}, // a loop cannot be followed, like another user's link in /tmp
		{".", "--force", "not a regular file", ""},
		{"file", "--force", "Saved", bundle.String()},
		{"absent", "--force", "Saved", bundle.String()},
	} {
		dir := t.TempDir()
		link := filepath.Join(dir, "link")
		if err := errors.Join(os.WriteFile(filepath.Join(dir, "file"), []byte("old"), 0o600), os.Symlink(tc.target, link)); err != nil {
			t.Fatal(err)
		}
		args := append([]string{"--host", server.URL, "debug", "bundle", "-o", link}, strings.Fields(tc.flags)...)
		out, err := exec.CommandContext(t.Context(), "cluster-ctl", args...).CombinedOutput()
		content, _ := os.ReadFile(filepath.Join(dir, tc.target))
		target, _ := os.Readlink(link)
		if (err == nil) != (tc.says == "Saved") || !strings.Contains(string(out), tc.says) || string(content) != tc.content || target != tc.target {
			t.Errorf("a link to %s, %q: %v, %q; it leads to %q with %d bytes", tc.target, tc.flags, err, out, target, len(content))
		}
	}
}

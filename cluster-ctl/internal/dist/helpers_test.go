package dist

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"aead.dev/minisign"
)

var testOptions = Options{IPNSKey: "dist-releases", KeepOld: time.Hour}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("the error is %v, want one with %q", err, text)
	}
}

func randomText(seed byte, size int) string {
	data := make([]byte, size)
	must(rand.NewChaCha8([32]byte{seed}).Read(data))
	return string(data)
}

func testKey(seed byte) *SecretKey {
	_, key, _ := minisign.GenerateKey(rand.NewChaCha8([32]byte{seed}))
	return &SecretKey{key}
}

// tarOf returns a compressed tar archive with one file.
func tarOf(name, content string) string {
	var out bytes.Buffer
	compressed := gzip.NewWriter(&out)
	archive := tar.NewWriter(compressed)
	must(0, archive.WriteHeader(&tar.Header{Name: name, Size: int64(len(content))}))
	must(archive.Write([]byte(content)))
	must(0, archive.Close())
	must(0, compressed.Close())
	return out.String()
}

func zipOf(name, content string) string {
	var out bytes.Buffer
	archive := zip.NewWriter(&out)
	must(must(archive.Create(name)).Write([]byte(content)))
	must(0, archive.Close())
	return out.String()
}

func writeDir(t testing.TB, files map[string]string) string {
	dir := t.TempDir()
	for name, content := range files {
		must(0, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	return dir
}

func publicationOf(t testing.TB, files map[string]string) Publication {
	return Publication{Releases: must(ReadDir(t.Context(), writeDir(t, files))), Key: testKey(1), Date: time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC)}
}

// toolRelease returns a release of the product "tool" with one archive.
func toolRelease(t testing.TB, version, content string) Publication {
	return publicationOf(t, map[string]string{"tool_" + version + "_linux-amd64.tar.gz": tarOf("tool/tool", content)})
}

func (s *store) publish(t testing.TB, p Publication) Result {
	t.Helper()
	result, err := s.site(nil).Publish(t.Context(), p, testOptions)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// text returns a file of the site that the name points to.
func (s *store) text(t testing.TB, path string) string {
	return string(must(readText(must(s.ReadFile(t.Context(), fakeName+"/"+path, 0, 0)))))
}

// keptRoots counts the pins without an expiry.
func (s *store) keptRoots() (n int) {
	for _, pin := range s.pins {
		if isKept(pin) {
			n++
		}
	}
	return n
}

package textfile_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

func gzipped(t *testing.T, text string) string {
	t.Helper()
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	if _, err := io.WriteString(w, text); errors.Join(err, w.Close()) != nil {
		t.Fatal("cannot compress")
	}
	return out.String()
}

func TestReader(t *testing.T) {
	const little, big = "a\x00\xe9\x00\r\x00\n\x00c\x00", "\x00a\x00\xe9\x00\n\x00c"
	for _, in := range []string{"aé\nc", "\ufeffaé\nc", "aé\r\nc", "aé\rc", "\xff\xfe" + little, "\xfe\xff" + big, gzipped(t, "\xff\xfe"+little)} {
		if out, err := io.ReadAll(textfile.NewReader(strings.NewReader(in))); err != nil || string(out) != "aé\nc" {
			t.Errorf("%q: got %q, %v", in, out, err)
		}
	}
	if _, err := io.ReadAll(textfile.NewReader(strings.NewReader("PK\x03\x04rest"))); !errors.Is(err, textfile.ErrNotText) || !strings.Contains(err.Error(), "CSV") {
		t.Errorf("a spreadsheet: %v", err)
	}
	for in, want := range map[string]error{little: textfile.ErrNotText, big: textfile.ErrNotText, "Pozna\xf1": textfile.ErrNotUTF8, "\ufeffa\xc3": textfile.ErrNotUTF8} {
		if out, err := io.ReadAll(textfile.NewReader(strings.NewReader(in))); !errors.Is(err, want) {
			t.Errorf("%q: got %q, %v", in, out, err)
		}
	}
	packed := gzipped(t, "some text\n")
	for n := 2; n < len(packed); n++ {
		if _, err := io.ReadAll(textfile.NewReader(strings.NewReader(packed[:n]))); err == nil {
			t.Errorf("gzip truncated to %d bytes was accepted", n)
		}
	}
}

// The text does not depend on how the input arrives.
func FuzzReader(f *testing.F) {
	for _, seed := range []string{"a\r\n\r\rb\n\r", "\xff\xfea\x00\r\x00\n\x00", "\ufeff", "\x1f\x8b"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, in string) {
		want, err := io.ReadAll(textfile.NewReader(strings.NewReader(in)))
		got, other := io.ReadAll(iotest.OneByteReader(textfile.NewReader(iotest.OneByteReader(strings.NewReader(in)))))
		if (err == nil) != (other == nil) || err == nil && !bytes.Equal(got, want) || bytes.ContainsRune(want, '\r') {
			t.Errorf("at once %q, %v; byte by byte %q, %v", want, err, got, other)
		}
	})
}

func TestReadFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s3cr3t")
	if _, err := textfile.ReadFile(path); !errors.Is(err, fs.ErrNotExist) || strings.Contains(err.Error(), "s3cr3t") {
		t.Errorf("a missing file: %v", err)
	}
	if err := os.WriteFile(path, []byte("\ufffd\r\nCaf\xe9"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := textfile.ReadFile(path); err == nil || !strings.Contains(err.Error(), "line 2: the text is not UTF-8") {
		t.Errorf("Windows-1252: %v", err)
	}
}

func TestConcatenatedFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "rules")
	if err := os.WriteFile(path, []byte("\ufeffa\r\n\ufeffb\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if text, err := textfile.ReadFile(path); text != "a\nb\n" {
		t.Errorf("%q, %v", text, err)
	}
}

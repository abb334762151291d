package targettest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
)

// Random returns bytes that depend only on their number.
func Random(size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(size)}).Read(data)
	return data
}

// Put stores an object or ends the test.
func Put(t *testing.T, to target.Target, name string, data []byte) {
	t.Helper()
	if err := to.Put(t.Context(), name, bytes.NewReader(data), int64(len(data))); err != nil {
		t.Fatal(err)
	}
}

// Get reads a range of an object.
func Get(ctx context.Context, from target.Target, name string, offset, length int64) ([]byte, error) {
	r, err := from.Get(ctx, name, offset, length)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(r)
	return data, errors.Join(err, r.Close())
}

// WantContent checks the content of an object.
func WantContent(t *testing.T, from target.Target, name string, want []byte) {
	t.Helper()
	if got, err := Get(t.Context(), from, name, 0, -1); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s has %d bytes that are not the %d expected: %v", name, len(got), len(want), err)
	}
}

// WantNames checks the sorted names below a prefix.
func WantNames(t *testing.T, in target.Target, prefix string, want ...string) {
	t.Helper()
	var got []string
	for object, err := range in.List(t.Context(), prefix) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, object.Name)
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("%q lists %q, want %q", prefix, got, want)
	}
}

// WantError checks that the text of an error has all parts.
func WantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("got %v, want an error with %q", err, part)
		}
	}
}

// Conform checks the contract of Target. open returns an empty target.
func Conform(t *testing.T, open func(*testing.T) target.Target) {
	for name, check := range map[string]func(*testing.T, target.Target){
		"ranges": conformRanges, "replace": conformReplace, "list": conformList, "missing": conformMissing,
		"file": conformFile, "concurrent": conformConcurrent, "names": conformNames,
	} {
		t.Run(name, func(t *testing.T) { check(t, open(t)) })
	}
}

func conformRanges(t *testing.T, to target.Target) {
	Put(t, to, "a/digits", []byte("0123456789"))
	Put(t, to, "empty", nil)
	for _, c := range []struct {
		name           string
		offset, length int64
		want           string
	}{
		{"a/digits", 0, -1, "0123456789"}, {"a/digits", 0, 1, "0"}, {"a/digits", 3, 4, "3456"}, {"a/digits", 7, -1, "789"},
		{"a/digits", 7, 100, "789"}, {"a/digits", 10, -1, ""}, {"a/digits", 50, 5, ""}, {"a/digits", 0, 0, ""},
		{"a/digits", 4, 0, ""}, {"empty", 0, -1, ""}, {"empty", 0, 5, ""},
	} {
		if got, err := Get(t.Context(), to, c.name, c.offset, c.length); err != nil || string(got) != c.want {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
	_, err := to.Get(t.Context(), "a/digits", -1, 1)
	WantError(t, err, "not a valid range")
}

func conformReplace(t *testing.T, to target.Target) {
	Put(t, to, "a", []byte("the first"))
	Put(t, to, "a", []byte("second"))
	WantError(t, to.Put(t.Context(), "a", strings.NewReader("short"), 6), "5 of 6 bytes")
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := to.Put(cancelled, "a", strings.NewReader("third"), 5); !errors.Is(err, context.Canceled) {
		t.Errorf("a cancelled Put: %v", err)
	}
	WantContent(t, to, "a", []byte("second"))
	WantNames(t, to, "", "a")
}

func conformList(t *testing.T, to target.Target) {
	WantNames(t, to, "")
	for _, name := range []string{"top", "packs/ab/1", "packs/cd/2", "packs2/a b+c%"} {
		Put(t, to, name, []byte(name))
	}
	WantNames(t, to, "", "packs/ab/1", "packs/cd/2", "packs2/a b+c%", "top")
	WantNames(t, to, "packs/", "packs/ab/1", "packs/cd/2")
	WantNames(t, to, "packs", "packs/ab/1", "packs/cd/2")
	WantNames(t, to, "absent/")
	for object, err := range to.List(t.Context(), "packs/") {
		if err != nil || object.Size != 10 || time.Since(object.Modified).Abs() > time.Hour {
			t.Errorf("got %+v, %v", object, err)
		}
		break
	}
}

func conformMissing(t *testing.T, to target.Target) {
	Put(t, to, "dir/a", []byte("a"))
	for _, name := range []string{"dir/a", "dir/a", "other/b"} {
		if err := to.Delete(t.Context(), name); err != nil {
			t.Error(err)
		}
		for _, length := range []int64{-1, 0, 1} {
			_, err := to.Get(t.Context(), name, 0, length)
			if WantError(t, err, to.String(), name); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	WantNames(t, to, "")
}

// Only size bytes of a file are stored, whatever its position.
func conformFile(t *testing.T, to target.Target) {
	data := Random(5<<20 + 17)
	file, err := os.Create(filepath.Join(t.TempDir(), "pack"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.Write(data); err != nil {
		t.Fatal(err)
	}
	if err := to.Put(t.Context(), "pack", file, int64(len(data)-1)); err != nil {
		t.Fatal(err)
	}
	WantError(t, to.Put(t.Context(), "pack", file, int64(len(data)+1)), "the content has")
	WantContent(t, to, "pack", data[:len(data)-1])
}

func conformConcurrent(t *testing.T, to target.Target) {
	var writers sync.WaitGroup
	for i := range 8 {
		writers.Go(func() {
			name, data := fmt.Sprintf("packs/ab/%d", i), Random(1000+i)
			if err := to.Put(t.Context(), name, bytes.NewReader(data), int64(len(data))); err != nil {
				t.Error(err)
			}
			WantContent(t, to, name, data)
		})
	}
	writers.Wait()
}

func conformNames(t *testing.T, to target.Target) {
	for _, name := range []string{"", ".", "../a", "/a", "a//b", "a/"} {
		_, err := to.Get(t.Context(), name, 0, -1)
		for _, err := range []error{err, to.Put(t.Context(), name, strings.NewReader(""), 0), to.Delete(t.Context(), name)} {
			WantError(t, err, "not a valid file name")
		}
	}
}

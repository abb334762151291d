package diskset

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestReadAtMatchesOSFile(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "pack"), []byte("0123456789"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"pack", "missing", "pack/below", "."} {
		for _, at := range []int64{0, 4, 10, 1 << 33} {
			for _, size := range []int{0, 6, 7} {
				path, got, want := filepath.Join(dir, name), make([]byte, size), make([]byte, size)
				n, err := readAt(vfs.Default, path, got, at)
				wantN, wantErr := openAndRead(vfs.Default, path, want, at)
				if !bytes.Equal(got[:n], want[:wantN]) || fmt.Sprint(err) != fmt.Sprint(wantErr) || errors.Is(err, os.ErrNotExist) != (name == "missing") {
					t.Errorf("%d bytes at %d of %s: %q, %v; want %q, %v", size, at, name, got[:n], err, want[:wantN], wantErr)
				}
			}
		}
	}
}

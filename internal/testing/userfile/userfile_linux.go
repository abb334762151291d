package userfile

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

const owner, group, mode = 1234, 5678, 0o640

// Check calls rewrite with the path of a file, of a symlink to one and of a bind mount of one. Each has the base
// name name and the content old, and must contain want afterwards. It needs root.
func Check(t *testing.T, name, old, want string, rewrite func(path string) error) {
	for kind, place := range map[string]func(t *testing.T, file, path string) error{
		"file":    nil,
		"symlink": func(_ *testing.T, file, path string) error { return os.Symlink(file, path) },
		"mount":   bindMount,
	} {
		t.Run(kind, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), name)
			path := file
			err := errors.Join(os.WriteFile(file, []byte(old), mode), os.Chmod(file, mode), os.Chown(file, owner, group))
			if err == nil && place != nil {
				path = filepath.Join(t.TempDir(), name)
				err = place(t, file, path)
			}
			if errors.Is(err, os.ErrPermission) && os.Getenv("CI") != "true" {
				t.Skip("NOT TESTED: it needs root")
			}
			if err == nil {
				err = rewrite(path)
			}
			if err != nil {
				t.Fatal(err)
			}
			checkFile(t, file, want)
			checkFile(t, path, want)
		})
	}
}

func bindMount(t *testing.T, file, path string) error {
	if err := errors.Join(os.WriteFile(path, nil, 0o600), syscall.Mount(file, path, "", syscall.MS_BIND, "")); err != nil {
		return err
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(path, 0); err != nil {
			t.Error(err)
		}
	})
	return nil
}

func checkFile(t *testing.T, path, want string) {
	var stat syscall.Stat_t
	data, readErr := os.ReadFile(path)
	entries, listErr := os.ReadDir(filepath.Dir(path))
	if err := errors.Join(readErr, listErr, syscall.Stat(path, &stat)); err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(data, []byte(want)) || stat.Mode&0o7777 != mode || stat.Uid != owner || stat.Gid != group {
		t.Errorf("%s has mode %o, owner %d:%d and content %.200q", path, stat.Mode&0o7777, stat.Uid, stat.Gid, data)
	}
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), ".") {
			t.Errorf("the temporary file %s is left", entry.Name())
		}
	}
}

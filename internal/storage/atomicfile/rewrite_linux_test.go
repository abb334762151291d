package atomicfile

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ipfs/holdfast/internal/testing/userfile"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// missing is fixture.Missing, which only the packages below test can import.
func missing(t *testing.T, prerequisite string) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatal("missing prerequisite:", prerequisite)
	}
	t.Skip("NOT TESTED: it needs", prerequisite)
}

func expect(t *testing.T, path, content string, mode fs.FileMode) {
	t.Helper()
	data, readErr := os.ReadFile(path)
	info, err := os.Stat(path)
	if must(t, readErr, err); string(data) != content || info.Mode() != mode {
		t.Errorf("%s has %q and %s, want %q and %s", path, data, info.Mode(), content, mode)
	}
}

func TestRewriteKeepsWhatAFileIsToItsOwner(t *testing.T) {
	for _, content := range []string{"new", "a longer one"} {
		userfile.Check(t, "file", "earlier", content, func(path string) error {
			failure := errors.New("no more")
			if err := Rewrite(path, Secret, func(f *os.File) error { _, err := f.WriteString("x"); return errors.Join(err, failure) }); !errors.Is(err, failure) {
				t.Errorf("a failing writer: %v", err)
			}
			expect(t, path, "earlier", 0o640)
			err := RewriteBytes(path, Secret, []byte(content))
			expect(t, path, content, 0o640)
			return err
		})
	}
}

func TestRewriteModes(t *testing.T) {
	for _, test := range []struct {
		privacy       Privacy
		before, after fs.FileMode // 0: there is no file
	}{{Private, 0, 0o600}, {Secret, 0, 0o600}, {Public, 0o600, 0o600}, {Private, 0o644, 0o644}, {Secret, 0o644, 0o600}, {Secret, 0o400, 0o400}} {
		path := filepath.Join(t.TempDir(), "file")
		if test.before != 0 {
			must(t, os.WriteFile(path, nil, 0o600), os.Chmod(path, test.before))
		}
		must(t, RewriteBytes(path, test.privacy, []byte("new")))
		expect(t, path, "new", test.after)
	}
}

func TestRewriteKeepsTheAccessControlList(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	const none = "\xff\xff\xff\xff" // the owner and the user 1234 may read, but not the group
	acl := []byte("\x02\x00\x00\x00" + "\x01\x00\x06\x00" + none + "\x02\x00\x04\x00\xd2\x04\x00\x00" +
		"\x04\x00\x00\x00" + none + "\x10\x00\x04\x00" + none + "\x20\x00\x00\x00" + none)
	if must(t, os.WriteFile(path, nil, 0o600)); unix.Setxattr(path, aclAttribute, acl, 0) != nil {
		missing(t, "a file system with access control lists")
	}
	must(t, RewriteBytes(path, Private, []byte("new")))
	got := make([]byte, len(acl))
	if _, err := unix.Getxattr(path, aclAttribute, got); err != nil || !bytes.Equal(got, acl) {
		t.Errorf("%x, %v", got, err)
	}
}

func TestRewriteOfAnotherUsersFile(t *testing.T) {
	if os.Geteuid() != 0 {
		missing(t, "root")
	}
	for _, test := range []struct{ dir, before, after fs.FileMode }{{0o777, 0o666, 0o666}, {0o755, 0o666, 0o666}, {0o777, 0o640, 0o600}} {
		dir := t.TempDir()
		path := filepath.Join(dir, "file")
		must(t, os.WriteFile(path, nil, 0o600), os.Chmod(path, test.before), os.Chmod(dir, test.dir), os.Chmod(filepath.Dir(dir), 0o755))
		done := make(chan error)
		go func() {
			runtime.LockOSThread() // the thread ends with the goroutine, and its user with it
			if err := errors.Join(unix.Setfsgid(5678), unix.Setfsuid(1234)); err != nil {
				done <- err
				return
			}
			done <- RewriteBytes(path, Private, []byte("new"))
		}()
		var stat unix.Stat_t
		must(t, <-done, unix.Stat(path, &stat))
		if expect(t, path, "new", test.after); (stat.Uid == 0) != (test.before == test.after) {
			t.Errorf("%+v: the owner is %d", test, stat.Uid)
		}
	}
}

package filetree

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func write(at, text string, modified time.Time) error {
	return errors.Join(os.MkdirAll(filepath.Dir(at), 0o755), os.WriteFile(at, []byte(text), 0o644), os.Chtimes(at, modified, modified))
}

// send measures and reads the directory d.
func send(t *testing.T, f Form) (string, error) {
	f.Paths, f.Recursive = []string{"d"}, true
	check(t, f.Check())
	warnings, err := f.Send(t.Context(), func(body io.Reader, _ string) error {
		_, err := io.Copy(io.Discard, body)
		return err
	})
	return strings.Join(warnings, "\n"), err
}

func TestChangesDuringARead(t *testing.T) {
	old := time.Unix(1e9, 0)
	for name, c := range map[string]struct {
		change  func() error
		want    error
		warning string
	}{
		"truncated":             {func() error { return os.Truncate("d/a", 0) }, ErrChanged, ""},
		"overwritten":           {func() error { return write("d/a", "y", time.Now()) }, ErrChanged, ""},
		"appended":              {func() error { return write("d/a", "xy", time.Now()) }, nil, `a" grew`},
		"overwritten with more": {func() error { return write("d/a", "yy", time.Now()) }, ErrChanged, ""},
		"swapped for its like": {func() error {
			return errors.Join(os.CopyFS("copy", os.DirFS("d")), os.Rename("d", "old"), os.Rename("copy", "d"))
		}, ErrChanged, ""},
		"renamed over":       {func() error { return os.Rename("new/a", "d/a") }, nil, ""},
		"file vanished":      {func() error { return os.Remove("d/b") }, nil, `b" vanished`},
		"directory vanished": {func() error { return os.RemoveAll("d/c") }, nil, `c" vanished`},
		"emptied":            {func() error { return errors.Join(os.Remove("d/a"), os.Remove("d/b")) }, ErrDeleted, ""},
		"deleted":            {func() error { return os.RemoveAll("d") }, ErrDeleted, ""},
		"swapped":            {func() error { return errors.Join(os.Rename("d", "old"), os.Rename("new", "d")) }, ErrDeleted, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			check(t, write("d/a", "x", old), write("d/b", "x", old), write("d/c/e", "x", old), write("new/a", "new", old))
			var failed error
			form := newFormWriter(Form{Progress: func(read int64) {
				if read == 1 {
					failed = c.change()
				}
			}}, io.Discard)
			report, err := Walk(t.Context(), "d", "d", Options{}, form)
			if check(t, failed); !errors.Is(err, c.want) || !strings.Contains(strings.Join(report.Warnings, "\n"), c.warning) {
				t.Errorf("got %v, and the warnings %q", err, report.Warnings)
			}
		})
	}
}

func TestFileThatIsReadBetweenTwoWrites(t *testing.T) {
	t.Chdir(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		check(t, write("f", "x", time.Now()))
		time.AfterFunc(time.Second/2, func() { _ = write("f", "xy", time.Now()) })
		if got, err := receive(t.Context(), Form{Options: Options{Settle: time.Second}}); err != nil || got != "xy" {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

func TestLinksThatLeave(t *testing.T) {
	for target, leaves := range map[string]bool{"a": false, "..": false, "../a": false, "../../a": true, "../../d/a": true, "/absent": true} {
		t.Chdir(t.TempDir())
		check(t, os.MkdirAll("d/sub", 0o755))
		for i := range maxWarnings + 1 {
			check(t, os.Symlink(target, fmt.Sprint("d/sub/", i)))
		}
		if warnings, err := send(t, Form{}); err != nil || (strings.Count(warnings, "leaves") == maxWarnings && strings.Contains(warnings, "(and 1 more)")) != leaves {
			t.Errorf("%s: %q, %v", target, warnings, err)
		}
	}
}

func TestDotFilesAreCounted(t *testing.T) {
	t.Chdir(t.TempDir())
	for i := range 2 * maxWarnings {
		check(t, write(fmt.Sprint("d/.", i), "", time.Time{}))
	}
	check(t, write("d/z/.well-known/a", "", time.Time{}))
	if warnings, err := send(t, Form{}); err != nil || !strings.Contains(warnings, `.well-known"`) || !strings.Contains(warnings, "(and 11 more)") {
		t.Errorf("got %q, %v", warnings, err)
	}
}

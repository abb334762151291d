package main

import (
	"errors"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/testing/userfile"
)

func TestGetKeepsWhatAFileIsToItsOwner(t *testing.T) {
	for _, format := range []string{"files", "tar"} {
		userfile.Check(t, "report", "old", "\x00\x00\x00", func(path string) error {
			path, err := filepath.EvalSymlinks(path) // see TestGetReplacesASymlink
			if err != nil {
				return err
			}
			if code, _, problem := (storedContent{}).run(t.Context(), show.Screen{}, "get", "--force", "--format", format, "-o", path, storedCid); code != exitOK {
				return errors.New(problem)
			}
			return nil
		})
	}
}

func TestGetReplacesASymlink(t *testing.T) {
	file, link := filepath.Join(t.TempDir(), "file"), filepath.Join(t.TempDir(), "link")
	if err := errors.Join(os.WriteFile(file, []byte("precious"), 0o600), os.Symlink(file, link)); err != nil {
		t.Fatal(err)
	}
	code, _, warning := (storedContent{}).run(t.Context(), show.Screen{}, "get", "--force", "-o", link, storedCid)
	if data, err := os.ReadFile(file); code != exitOK || string(data) != "precious" || !strings.Contains(warning, "replaced the link") {
		t.Errorf("exit code %d, %q; the link's target has %.20q, %v", code, warning, data, err)
	}
}

func TestLoginKeepsWhatItsFileIsToItsOwner(t *testing.T) {
	l := newLoginTest(t)
	a := l.server("a", (*httptest.Server).Start).URL
	const kept = "\ufeff{\r\n\t\"clusters\": {\r\n\t\t\"z\": {\"token\": \"t\", \"host\": \"h:1\"}"
	userfile.Check(t, "logins.json", kept+"\r\n\t}\r\n}\r\n", kept+",\r\n\t\t\"a\": {\r\n\t\t\t\"host\"", func(path string) error {
		l.path = path
		l.run("login a --host "+a, "s3cr3t", 0, "a/s3cr3t")
		return nil
	})
	l.path = filepath.Join(t.TempDir(), "logins.json")
	if err := errors.Join(os.WriteFile(l.path, nil, 0o644), os.Chmod(l.path, 0o644)); err != nil {
		t.Fatal(err)
	}
	l.run("login a --host "+a, "s3cr3t", 0, "a/s3cr3t")
	if info, err := os.Stat(l.path); err != nil || info.Mode() != 0o600 {
		t.Errorf("a file that everyone could read has the token: %v, %v", info, err)
	}
}

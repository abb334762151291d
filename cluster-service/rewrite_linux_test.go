package main

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/testing/userfile"
)

func TestExportKeepsWhatAFileIsToItsOwner(t *testing.T) {
	userfile.Check(t, "pins.ndjson", "old", "new", func(path string) error {
		return writeOutput(path, func(out io.Writer) error { _, err := io.WriteString(out, "new"); return err })
	})
}

func TestSecretSetKeepsWhatAFileIsToItsOwner(t *testing.T) {
	userfile.Check(t, usersFile, "ann:old\n", "ann:new\n", func(path string) error { return setSecret(path, strings.NewReader("ann:new")) })
}

// The group keeps its access, because a peer may run as another user.
func TestSecretSetLeavesNoFileThatEveryoneCanRead(t *testing.T) {
	for _, test := range []struct {
		old           string
		before, after fs.FileMode // 0: there is no file
	}{{"", 0, 0o600}, {"", 0o644, 0o600}, {"ann:old\n", 0o644, 0o600}, {"ann:old\n", 0o640, 0o640}} {
		path := filepath.Join(t.TempDir(), usersFile)
		var err error
		if test.before != 0 {
			err = errors.Join(os.WriteFile(path, []byte(test.old), 0o600), os.Chmod(path, test.before))
		}
		err = errors.Join(err, setSecret(path, strings.NewReader("ann:new")))
		info, statErr := os.Stat(path)
		if err = errors.Join(err, statErr); err != nil {
			t.Fatal(err)
		}
		if info.Mode() != test.after {
			t.Errorf("%q with %s: the mode is %s, want %s", test.old, test.before, info.Mode(), test.after)
		}
	}
}

package main

import (
	"io"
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

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestWarningAboutHiddenRoots(t *testing.T) {
	file := filepath.Join(t.TempDir(), "roots.pem")
	if err := os.WriteFile(file, []byte("\ufeff-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	e := environment{lookup: func(name string) (string, bool) { return file, name == "SSL_CERT_FILE" }, all: func() []string { return nil }}
	if warnings, err := e.checkVariables(); err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], "byte order mark") {
		t.Errorf("got %q, %v", warnings, err)
	}
}

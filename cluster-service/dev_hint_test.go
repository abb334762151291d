package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestHintsNameAProgramThatExists(t *testing.T) {
	t.Setenv("PATH", "")
	for _, test := range []struct{ file, service, want string }{
		{"bin/cluster-ctl", "bin/cluster-service", "bin/cluster-ctl"},
		{"cluster-ctl", "./cluster-service", "./cluster-ctl"},
		{"cluster-ctl/main.go", "go-build/exe/cluster-service", "go run ./cluster-ctl"},
		{"other", "cluster-service", "cluster-ctl"},
	} {
		t.Chdir(t.TempDir())
		if err := os.MkdirAll(filepath.Dir(test.file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(test.file, nil, 0o700); err != nil {
			t.Fatal(err)
		}
		if got := ctlCommand(test.service); got != test.want {
			t.Errorf("%+v: %q", test, got)
		}
	}
}

package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestOutputReplacesFilesOnly(t *testing.T) {
	hello := func(out io.Writer) error { _, err := io.WriteString(out, "hello"); return err }
	dir := t.TempDir()
	link, target := filepath.Join(dir, "latest"), filepath.Join(dir, "monday")
	if err := os.WriteFile(target, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(target, link); err != nil {
		t.Fatal(err)
	}
	if err := writeOutput(link, hello); err != nil {
		t.Error(err)
	}
	if got, err := os.ReadFile(target); err != nil || string(got) != "hello" {
		t.Errorf("the file that the link leads to has %q, %v", got, err)
	}
	if err := writeOutput(dir, hello); err == nil {
		t.Error("a folder was written to")
	}

	read, pipe, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer read.Close()
	name := fmt.Sprintf("/dev/fd/%d", pipe.Fd())
	if _, err := os.Stat(name); err != nil {
		t.Skip("this system has no names for pipes")
	}
	if err := writeOutput(name, hello); err != nil {
		t.Error(err)
	}
	pipe.Close()
	if got, err := io.ReadAll(read); err != nil || string(got) != "hello" {
		t.Errorf("the pipe had %q, %v", got, err)
	}
}

func TestOutputThroughDanglingLinks(t *testing.T) {
	t.Chdir(t.TempDir())
	for link, target := range map[string]string{"latest": "today", "today": "monday", "loop": "loop", "unmounted": "disk/monday"} {
		if err := os.Symlink(target, link); err != nil {
			t.Fatal(err)
		}
	}
	for link, works := range map[string]bool{"latest": true, "loop": false, "unmounted": false} {
		err := writeOutput(link, func(out io.Writer) error { _, err := io.WriteString(out, "hello"); return err })
		if _, replaced := os.Readlink(link); (err == nil) != works || replaced != nil {
			t.Errorf("%s: %v; the link: %v", link, err, replaced)
		}
	}
	if got, err := os.ReadFile("monday"); err != nil || string(got) != "hello" {
		t.Errorf("the target has %q, %v", got, err)
	}
}

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

func TestUnwrittenOutputFailsTheCommand(t *testing.T) {
	for _, line := range []string{"version", "--version", "--help", "state --help", "completion bash", "init --dir " + filepath.Join(t.TempDir(), "peer")} {
		p := program{streams{strings.NewReader(""), fullDisk{}, io.Discard}, environment{lookup: func(string) (string, bool) { return "", false }}}
		if err := p.run(t.Context(), strings.Fields("cluster-service "+line)); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("%s: %v", line, err)
		}
	}
}

package filetree

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestUnreadableDirectories(t *testing.T) {
	t.Chdir(t.TempDir())
	check(t, os.Chmod(".", 0o777))
	if os.Geteuid() == 0 { // root can read everything
		if err := syscall.Seteuid(65534); err != nil {
			t.Skip(err)
		}
		defer func() { check(t, syscall.Seteuid(0)) }()
	}
	check(t, os.Mkdir("d", 0o755), os.Mkdir("d/lost+found", 0), os.Mkdir("d/private", 0))
	if err := (Form{Paths: []string{"d"}, Recursive: true}).Check(); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("got %v", err)
	}
	warnings, err := send(t, Form{Options: Options{Ignore: func(_, below string, _ bool) bool { return below == "private" }}})
	if err != nil || !strings.Contains(warnings, "lost+found") {
		t.Errorf("got %q, %v", warnings, err)
	}
}

func TestWriterThatPauses(t *testing.T) {
	t.Chdir(t.TempDir())
	check(t, write("d/busy", "x", time.Now().Add(-activeAge/2)), write("d/idle", "x", time.Now().Add(-2*activeAge)),
		write("d/read", "x", time.Now()), write("d/sub/busy", "x", time.Now()))
	var open []*os.File
	for at, mode := range map[string]int{"d/busy": os.O_WRONLY, "d/idle": os.O_RDWR, "d/read": os.O_RDONLY} {
		file, err := os.OpenFile(at, mode, 0)
		check(t, err)
		open = append(open, file)
	}
	var incomplete []string
	form := Form{Options: Options{Writers: &Writers{}}, Incomplete: func(warnings []string) { incomplete = warnings }}
	warnings, err := send(t, form)
	if err != nil || strings.Count(warnings, "open for writing") != 2 || len(incomplete) != 1 || !strings.Contains(incomplete[0], `"d/busy"`) {
		t.Errorf("got %q, of which %q, and %v", warnings, incomplete, err)
	}
	for _, file := range open {
		check(t, file.Close())
	}
	if warnings, err := send(t, form); err != nil || warnings != "" {
		t.Errorf("after the writers have ended: %q, %v", warnings, err)
	}
}

package atomicfile

import (
	"os"
	"path/filepath"
	"sync"
	"testing"
)

func TestPrivate(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "secret")
	check := func(want string) {
		t.Helper()
		data, err := os.ReadFile(path)
		if err != nil || string(data) != want {
			t.Errorf("the file has %q (%v), want %q", data, err, want)
		}
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		if info.Mode().Perm() != 0o600 {
			t.Errorf("the file has the mode %s", info.Mode())
		}
		if names, err := os.ReadDir(dir); err != nil || len(names) != 1 {
			t.Errorf("there are %v, %v", names, err)
		}
	}
	if created, err := CreatePrivate(path, []byte("first")); err != nil || !created {
		t.Fatalf("made %t, %v", created, err)
	}
	check("first")
	if created, err := CreatePrivate(path, []byte("second")); err != nil || created {
		t.Fatalf("made %t, %v", created, err)
	}
	check("first")
	if err := ReplacePrivate(path, []byte("third")); err != nil {
		t.Fatal(err)
	}
	check("third")
}

// Exactly one concurrent caller creates the file, and all see its complete content.
func TestCreatePrivateAtOnce(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret")
	var all sync.WaitGroup
	created := make([]bool, 16)
	for i := range created {
		all.Go(func() {
			var err error
			if created[i], err = CreatePrivate(path, []byte("whole")); err != nil {
				t.Error(err)
			}
			if data, err := os.ReadFile(path); err != nil || string(data) != "whole" {
				t.Errorf("found %q, %v", data, err)
			}
		})
	}
	all.Wait()
	count := 0
	for _, m := range created {
		if m {
			count++
		}
	}
	if count != 1 {
		t.Errorf("%d made it", count)
	}
}

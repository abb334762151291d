package datadir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// An identity file with a byte order mark is accepted.
func TestIdentityWithByteOrderMark(t *testing.T) {
	dir := t.TempDir()
	identity, err := NewIdentity()
	if err != nil {
		t.Fatal(err)
	}
	if err := identity.Save(dir); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, identityFile)
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, append([]byte("\ufeff"), data...), 0o600); err != nil {
		t.Fatal(err)
	}
	if loaded, err := LoadIdentity(dir); err != nil || loaded.ID != identity.ID {
		t.Errorf("got %s, %v; want %s", loaded.ID, err, identity.ID)
	}
}

// Neither the old directory nor an unfinished copy starts, gets a new identity or advises restoring the old one.
func TestMovingDirectory(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{movingFile, "raft", clusterFile} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		_, loaded := Load(dir)
		_, ensured := EnsureIdentity(dir)
		for _, err := range []error{loaded, ensured} {
			if err == nil || !strings.Contains(err.Error(), "finish the move") {
				t.Errorf("with %s: %v", name, err)
			}
		}
	}
}

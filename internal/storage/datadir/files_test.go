package datadir

import (
	"os"
	"path/filepath"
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

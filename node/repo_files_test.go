package node

import (
	"os"
	"path/filepath"
	"testing"
)

// An empty config is replaced only if the repository's creation was cut short.
func TestEmptyConfig(t *testing.T) {
	if err := registerDatastores(); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, store, version string
		replaced             bool
	}{
		{"just created", "pebbleds", "", true},
		{"in use", "pebbleds", "18\n", false},
		{"adopted", "datastore", "18\n", false},
		{"just created by Kubo", "datastore", "", false},
	} {
		dir := t.TempDir()
		for name, content := range map[string]string{"config": "", versionFile: c.version, specFile: "", c.store: ""} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		_, readErr := readPeerID(dir)
		err := Config{Dir: dir}.withDefaults().writeRepoFiles()
		if empty := isEmptyFile(dir, "config"); (readErr == nil) != c.replaced || (err == nil) != c.replaced || empty == c.replaced {
			t.Errorf("%s: read: %v; write: %v; still empty: %t", c.name, readErr, err, empty)
		}
	}
}

package datadir

import (
	"os"
	"path/filepath"
	"testing"
)

// Renew keeps only the blocks, and is idempotent.
func TestRenew(t *testing.T) {
	dir := t.TempDir()
	first, err := Bootstrap(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"raft", "state", "tracker", "ipfs"} {
		if err := os.MkdirAll(filepath.Join(dir, name, "inside"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{HorizonFile, HorizonFile + "-unpins"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("1000\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	second, err := Renew(dir)
	if err != nil || second.ID == first.Identity.ID {
		t.Fatalf("%s became %s, %v", first.Identity.ID, second.ID, err)
	}
	for name, want := range map[string]bool{"raft": false, "state": false, HorizonFile: false, HorizonFile + "-unpins": false,
		"tracker/inside": true, "ipfs/inside": true, "former/raft/inside": true, "former/state/inside": true, "former/" + identityFile: true, clusterFile: true} {
		if _, err := os.Stat(filepath.Join(dir, name)); (err == nil) != want {
			t.Errorf("%s: %v", name, err)
		}
	}
	if former, err := Load(filepath.Join(dir, formerDir)); err != nil || former.Identity.ID != first.Identity.ID || former.Cluster.ID != first.Cluster.ID {
		t.Errorf("what was put aside is that of %s, %v", former.Identity.ID, err)
	}
	if of, err := Former(dir, first.Cluster.ID); err != nil || len(of) != 1 {
		t.Errorf("put aside of this cluster is %q, %v", of, err)
	}
	if of, err := Former(dir, "another"); err != nil || len(of) != 0 {
		t.Errorf("put aside of another cluster is %q, %v", of, err)
	}
	if again, err := Renew(dir); err != nil || again.ID != second.ID {
		t.Errorf("%s became %s, %v", second.ID, again.ID, err)
	}
}

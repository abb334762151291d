package datadir

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// Every single-bit change to the identity or cluster file is detected.
func TestEveryBitOfIdentityAndCluster(t *testing.T) {
	slow.Test(t)
	of, err := Bootstrap(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	of.Cluster.Recovered = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	if err := of.Cluster.Save(of.Dir); err != nil {
		t.Fatal(err)
	}
	want, err := Load(of.Dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{identityFile, clusterFile} {
		path := filepath.Join(of.Dir, name)
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for i := range 8 * len(data) {
			flipped := slices.Clone(data)
			flipped[i/8] ^= 1 << (i % 8)
			if err := os.WriteFile(path, flipped, 0o600); err != nil {
				t.Fatal(err)
			}
			got, err := Load(of.Dir)
			if err == nil && (got.Identity.ID != want.Identity.ID || fmt.Sprintf("%+v", got.Cluster) != fmt.Sprintf("%+v", want.Cluster)) {
				t.Errorf("%s, bit %d: %+v", name, i, got.Cluster)
			}
		}
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

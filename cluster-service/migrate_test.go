package main

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// A peer in a container has its key in variables, and its Kubo keeps port 4001.
func TestMigrateFromVariables(t *testing.T) {
	identity, err := datadir.NewIdentity()
	if err != nil {
		t.Fatal(err)
	}
	raw, err := crypto.MarshalPrivateKey(identity.Key)
	if err != nil {
		t.Fatal(err)
	}
	id, key, old := identity.ID.String(), base64.StdEncoding.EncodeToString(raw), t.TempDir()
	if err := os.WriteFile(filepath.Join(old, "service.json"), []byte(`{"cluster":{}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct{ id, key, wantErr string }{
		"both":       {id, key, ""},
		"another ID": {"12D3KooWRzCqQ1YDQCmK2nnxoeDcXiHQEqz74jeuY2UyqHswXNgU", key, "CLUSTER_ID is"},
		"ID alone":   {id, "", "CLUSTER_ID is"},
		"bad key":    {id, "AAAA", "CLUSTER_PRIVATEKEY is not"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("CLUSTER_ID", test.id)
			t.Setenv("CLUSTER_PRIVATEKEY", test.key)
			t.Setenv("CLUSTER_MONITORPINGINTERVAL", "2s")
			var out strings.Builder
			dir := filepath.Join(t.TempDir(), "peer")
			p := program{streams{strings.NewReader(""), &out, &out}, environment{os.LookupEnv, os.Environ}}
			err := p.run(t.Context(), []string{"cluster-service", "init", "--dir", dir, "--from-ipfs-cluster", old})
			if test.wantErr != "" {
				if _, made := os.Stat(dir); err == nil || !strings.Contains(err.Error(), test.wantErr) || made == nil {
					t.Errorf("got %v, want %q and no directory", err, test.wantErr)
				}
				return
			}
			if text := out.String(); err != nil || !strings.Contains(text, "peer "+id) || !strings.Contains(text, "CLUSTER_MONITORPINGINTERVAL") || strings.Contains(text, key) {
				t.Errorf("%v\n%s", err, text)
			}
			settings, err := config.Load(filepath.Join(dir, datadir.ConfigFile), os.LookupEnv, nil)
			if err != nil || strings.Contains(strings.Join(settings.IPFSSwarm, ","), "/4001") {
				t.Errorf("the IPFS node listens on %v (%v)", settings.IPFSSwarm, err)
			}
		})
	}
}

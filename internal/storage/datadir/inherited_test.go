package datadir

import (
	"os"
	"path/filepath"
	"testing"
)

func TestPrivatePeerStaysPrivateWithoutItsSettings(t *testing.T) {
	const private, public, missing = `{"ipfs": {"public": false}}`, `{"ipfs": {"public": true}}`, ""
	type start struct {
		file, variable string
		public         bool
	}
	for name, starts := range map[string][]start{
		"emptied file":  {{file: private}, {file: `{}`}, {file: `{}`}},
		"missing file":  {{file: private}, {file: missing}},
		"lost variable": {{file: `{}`, variable: "false"}, {file: `{}`}},
		"made public":   {{file: private}, {file: public, public: true}, {file: `{}`, variable: "true", public: true}},
		"always public": {{file: `{}`, public: true}, {file: missing, public: true}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, ConfigFile)
			for i, s := range starts {
				err := os.RemoveAll(path)
				if s.file != missing {
					err = os.WriteFile(path, []byte(s.file), 0o600)
				}
				if err != nil {
					t.Fatal(err)
				}
				settings, err := LoadSettings(dir, func(name string) (string, bool) {
					if name != "CLUSTER_IPFS_PUBLIC" {
						return "", false
					}
					return s.variable, s.variable != ""
				}, nil)
				if err == nil {
					err = GuardRollback(dir, settings)
				}
				if err != nil || settings.IPFSPublic != s.public {
					t.Errorf("start %d: ipfs.public is %v, %v", i, settings.IPFSPublic, err)
				}
			}
		})
	}
}

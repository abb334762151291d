package deploy

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"github.com/holdfast-ipfs/holdfast/config"
)

// TestComposed checks that each peer of the composed deployment has its own reachable node, and
// that all peers' settings are valid.
func TestComposed(t *testing.T) {
	data, err := os.ReadFile(filepath.Join(root, "deploy/compose/composed.yml"))
	if err != nil {
		t.Fatal(err)
	}
	type service struct {
		Hostname    string
		Environment map[string]string
		Networks    []string
		Volumes     []string
	}
	var file struct {
		Services map[string]service
		Networks map[string]any
		Volumes  map[string]any
	}
	if err := yaml.Unmarshal(data, &file); err != nil {
		t.Fatal(err)
	}
	users := filepath.Join(t.TempDir(), "http_users")
	if err := os.WriteFile(users, []byte("admin:secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	below := map[string]string{}
	for name, s := range file.Services {
		for _, volume := range s.Volumes {
			if source, _, _ := strings.Cut(volume, ":"); !has(file.Volumes, source) {
				t.Errorf("%s has the volume %s, which is not declared", name, source)
			}
		}
		if name == "secrets" {
			continue
		}
		settings, err := config.Load("", func(variable string) (string, bool) {
			value, set := s.Environment[variable]
			return strings.ReplaceAll(value, "/run/secrets/http_users", users), set
		}, nil)
		if err != nil {
			t.Errorf("%s does not start: %v", name, err)
		}
		if s.Hostname != name || !slices.ContainsFunc(s.Networks, func(n string) bool { return has(file.Networks, n) }) {
			t.Errorf("%s is called %q, in the networks %v", name, s.Hostname, s.Networks)
		}
		if settings.IPFSNode == "" {
			continue
		}
		at, err := url.Parse(settings.IPFSNode)
		if err != nil {
			t.Fatal(err)
		}
		node, known := file.Services[at.Hostname()]
		if shared := slices.ContainsFunc(node.Networks, func(n string) bool { return slices.Contains(s.Networks, n) }); !known || !shared {
			t.Errorf("%s does not reach its node %s", name, at)
		}
		if want := fmt.Sprintf("/ip4/0.0.0.0/tcp/%s", at.Port()); node.Environment["CLUSTER_IPFSPROXY_LISTEN"] != want {
			t.Errorf("the node of %s listens on %s, want %s", name, node.Environment["CLUSTER_IPFSPROXY_LISTEN"], want)
		}
		if other := below[at.Host]; other != "" {
			t.Errorf("%s and %s have one node", name, other)
		}
		below[at.Host] = name
		if string(settings.IPFSNodeAuth) != "admin:secret" {
			t.Errorf("%s has no credentials for its node", name)
		}
	}
	if len(below) != 3 {
		t.Errorf("%d peers have nodes elsewhere, want 3", len(below))
	}
}

func has(in map[string]any, name string) bool {
	_, ok := in[name]
	return ok
}

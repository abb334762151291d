package deploy

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/parse/netconf"
)

type composeService struct {
	Environment map[string]string
	Ports       []string
}

func composeServices(t *testing.T, path string) map[string]composeService {
	t.Helper()
	var file struct{ Services map[string]composeService }
	data, err := os.ReadFile(filepath.Join(root, path))
	if err == nil {
		err = yaml.Unmarshal(data, &file)
	}
	if err != nil {
		t.Fatal(err)
	}
	return file.Services
}

// Each public peer listens as Kubo does on a port of its own, and publishes that port under the same number.
func TestPublicCompose(t *testing.T) {
	public, used := composeServices(t, "deploy/compose/public.yml"), map[string]bool{}
	for name, base := range composeServices(t, "docker-compose.yml") {
		if name == "secrets" {
			continue
		}
		if announce := base.Environment["CLUSTER_IPFS_ANNOUNCE"]; announce != "" {
			t.Errorf("%s: %s replaces the addresses that work from outside", name, announce)
		}
		port, _, _ := strings.Cut(strings.Join(public[name].Ports, ","), ":")
		if want := []string{port + ":" + port + "/tcp", port + ":" + port + "/udp"}; used[port] || !slices.Equal(public[name].Ports, want) {
			t.Fatalf("%s publishes %v", name, public[name].Ports)
		}
		used[port] = true
		settings, err := config.Load("", func(variable string) (string, bool) {
			value, set := public[name].Environment[variable]
			return strings.ReplaceAll(value, "${HOLDFAST_ADDRESS:-}", "/ip4/203.0.113.1"), set
		}, nil)
		want := strings.ReplaceAll(strings.Join(netconf.KuboSwarm(), ","), "4001", port)
		if err != nil || strings.Join(settings.IPFSSwarm, ",") != want || len(settings.IPFSNetwork.AppendAnnounce) != 1 {
			t.Errorf("%s listens on %v and appends %v (%v)", name, settings.IPFSSwarm, settings.IPFSNetwork.AppendAnnounce, err)
		}
	}
}

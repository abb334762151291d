package adopt

import (
	"encoding/json"
	"errors"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	kubo "github.com/ipfs/kubo/config"
	serialize "github.com/ipfs/kubo/config/serialize"
)

func TestCarrySwarm(t *testing.T) {
	const appended = "/dns4/ipfs.example/tcp/4001"
	for name, test := range map[string]struct {
		profile, changes, note string
		want                   map[string]any
	}{
		"defaults": {want: map[string]any{}},
		"server":   {profile: "server", want: map[string]any{"ipfs.filter_private": true, "ipfs.port_mapping": false}},
		"addresses": {changes: `"Addresses": {"AppendAnnounce": ["` + appended + `"], "NoAnnounce": ["/ip4/10.0.0.0/ipcidr/8"]}`, note: "NoAnnounce",
			want: map[string]any{"ipfs.append_announce": []string{appended}}},
		"only the DHT": {changes: `"Routing": {"Type": "dht"}`, want: map[string]any{"ipfs.delegated_routers": []string{}}},
		"no sources": {changes: `"Routing": {"DelegatedRouters": []}, "HTTPRetrieval": {"Enabled": false}`,
			want: map[string]any{"ipfs.delegated_routers": []string{}, "ipfs.http_retrieval": false}},
	} {
		k, err := kubo.InitWithIdentity(kubo.Identity{})
		if err == nil && test.profile != "" {
			err = kubo.Profiles[test.profile].Transform(k)
		}
		if err == nil {
			err = json.Unmarshal([]byte("{"+test.changes+"}"), k)
		}
		repo := t.TempDir()
		err = errors.Join(err, serialize.WriteConfigFile(filepath.Join(repo, "config"), k))
		swarm, readErr := readSwarm(repo)
		if err = errors.Join(err, readErr); err != nil {
			t.Fatal(err)
		}
		got := Result{Settings: map[string]any{}}
		got.carrySwarm(swarm)
		if notes := strings.Join(got.Notes, "\n"); !reflect.DeepEqual(got.Settings, test.want) || !strings.Contains(notes, test.note) || test.note == "" && notes != "" {
			t.Errorf("%s: %v, notes %q", name, got.Settings, got.Notes)
		}
	}
}

func TestPrivateKuboKeepsWhatIsOff(t *testing.T) {
	var k kuboSwarm
	k.Swarm.DisableNatPortMap, k.HTTPRetrieval.Enabled = true, new(bool)
	got := Result{Settings: map[string]any{"ipfs.public": false}}
	got.carrySwarm(k)
	want := map[string]any{"ipfs.public": false, "ipfs.port_mapping": false, "ipfs.delegated_routers": []string{}, "ipfs.http_retrieval": false}
	if !reflect.DeepEqual(got.Settings, want) || len(got.Notes) > 0 {
		t.Errorf("%v, notes %q", got.Settings, got.Notes)
	}
}

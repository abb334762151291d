package config

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const oldFolder = "testdata/ipfs-cluster"

func environmentOf(variables map[string]string) func(string) (string, bool) {
	return func(name string) (string, bool) {
		value, ok := variables[name]
		return value, ok
	}
}

// TestTakeOver reads a peer's settings as IPFS Cluster writes them.
func TestTakeOver(t *testing.T) {
	taken, err := FromIPFSCluster(oldFolder, environmentOf(map[string]string{
		"CLUSTER_REPLICATIONFACTORMAX": "4", "CLUSTER_PINSVCAPI_BASICAUTHCREDENTIALS": "bob:two", "CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS": "/ip4/127.0.0.1/tcp/9294,/ip4/127.0.0.1/tcp/9295"}))
	if err != nil {
		t.Fatal(err)
	}
	folder, err := filepath.Abs(oldFolder)
	if err != nil {
		t.Fatal(err)
	}
	got, err := json.Marshal(taken.Settings)
	if err != nil {
		t.Fatal(err)
	}
	want, err := json.Marshal(map[string]any{
		"peername":               "keeper-1",
		"cluster.listen":         []string{"/ip4/0.0.0.0/tcp/9096"},
		"cluster.announce":       []string{"/dns4/keeper-1.example.com/tcp/9096"},
		"cluster.peer_addresses": []string{"/dns4/keeper-2.example.com/tcp/9096/p2p/12D3KooWHVXoJnv2ifmr9K6LWwJPXxkfvzZRHzjiTZMvybeTnwPy"},
		"replication.min":        2,
		"replication.max":        4,
		"raft.election_timeout":  "5s",
		"restapi.listen":         []string{"/ip4/127.0.0.1/tcp/9294", "/ip4/127.0.0.1/tcp/9295"},
		"pinsvc.listen":          []string{}, // had no section
		"http.tls_cert":          filepath.Join(folder, "certs/chain.pem"),
		"http.tls_except":        []string{"ipfsproxy"},
		"http.tls_key":           "/etc/keys/key.pem",
		"http.users":             map[string]string{"ann": "one, two: three"},
		"pins.concurrent":        25,
		"tags":                   map[string]string{"zone": "eu-1"},
		"allocator.spread_by":    []string{"zone"},
	})
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != string(want) {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	notes := strings.Join(taken.Notes, "\n")
	for _, part := range []string{"disable_repinning", "cors_allowed_origins", "1 users of only the Pinning Service API", "the IPFS API proxy was open", "ssl_cert_file"} {
		if !strings.Contains(notes, part) {
			t.Errorf("no note on %s:\n%s", part, notes)
		}
	}
	if len(warnings(taken)) != 6 {
		t.Errorf("%d notes:\n%s", len(taken.Notes), notes)
	}

	// The resulting file loads.
	path := filepath.Join(t.TempDir(), "service.json")
	data, err := json.Marshal(Nest(taken.Settings))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	loaded, err := Load(path, environmentOf(nil), nil)
	if err != nil || loaded.Users["ann"] != "one, two: three" || loaded.ReplicationMax != 4 {
		t.Errorf("%v\n%+v", err, loaded.Config)
	}
}

// TestTakeOverDefaults checks that IPFS Cluster's defaults become Holdfast's, except those that
// pins rely on.
func TestTakeOverDefaults(t *testing.T) {
	for name, test := range map[string]struct{ file, settings, note string }{
		"as made": {`{"cluster":{"replication_factor_min":-1,"replication_factor_max":-1,"disable_repinning":true,"listen_multiaddress":["/ip4/0.0.0.0/tcp/9096"]},
			"consensus":{"crdt":{"trusted_peers":["*"]}},"api":{"restapi":{"basic_auth_credentials":null},"pinsvcapi":{},"ipfsproxy":{}},"informer":{"tags":{"tags":{"group":"default"}}}}`,
			`{"cluster.listen":["/ip4/0.0.0.0/tcp/9096"],"replication.max":-1,"replication.min":-1}`, ""},
		"a mark before it": {"\ufeff" + `{"cluster":{"peername":"a"},"api":{"restapi":{},"pinsvcapi":{},"ipfsproxy":{}}}`, `{"peername":"a"}`, ""},
		"groups": {`{"cluster":{},"api":{"restapi":{},"pinsvcapi":{},"ipfsproxy":{}},"allocator":{"balanced":{"allocate_by":["tag:group","freespace"]}},"informer":{"tags":{"tags":{"group":"west"}}}}`,
			`{"allocator.spread_by":["group"],"tags":{"group":"west"}}`, ""},
		"one group": {`{"cluster":{},"api":{"restapi":{},"pinsvcapi":{},"ipfsproxy":{}},"allocator":{"balanced":{"allocate_by":["tag:group","freespace"]}},"informer":{"tags":{"tags":{"group":"default"}}}}`,
			`{}`, ""},
		"by queues": {`{"cluster":{},"api":{"restapi":{},"pinsvcapi":{},"ipfsproxy":{}},"allocator":{"balanced":{"allocate_by":["tag:region","tag:site","pinqueue","freespace"]}}}`,
			`{"allocator.spread_by":["region","site"]}`, "pinqueue is not used"},
		"leaves with CRDT": {`{"cluster":{"leave_on_shutdown":true},"consensus":{"crdt":{}},"api":{"restapi":{},"pinsvcapi":{},"ipfsproxy":{}}}`, `{}`, "leave_on_shutdown: not carried over"},
		"leaves with Raft": {`{"cluster":{"leave_on_shutdown":true},"consensus":{"raft":{}},"api":{"restapi":{},"pinsvcapi":{},"ipfsproxy":{}}}`, `{"cluster.leave_on_shutdown":true}`, "has to join again"},
		"never unpins":     {`{"cluster":{},"api":{"restapi":{},"pinsvcapi":{},"ipfsproxy":{}},"ipfs_connector":{"ipfshttp":{"unpin_disable":true}}}`, `{}`, "unpin_disable: not carried over"},
		"certificate of the Pinning Service API": {`{"cluster":{},"api":{"restapi":{"ssl_cert_file":"","ssl_key_file":""},"pinsvcapi":{"ssl_cert_file":"/c","ssl_key_file":"/k"},"ipfsproxy":{}}}`,
			`{"http.tls_cert":"/c","http.tls_except":["restapi","ipfsproxy"],"http.tls_key":"/k"}`, "ssl_cert_file"},
		"password of the Pinning Service API": {`{"cluster":{},"api":{"restapi":{},"pinsvcapi":{"basic_auth_credentials":{"a":"b"}},"ipfsproxy":{}}}`, `{"pinsvc.listen":[]}`, "pinsvcapi: disabled"},
		"proxy was open": {`{"cluster":{},"api":{"restapi":{"http_listen_multiaddress":["/ip4/0.0.0.0/tcp/9094"]},"pinsvcapi":{},"ipfsproxy":{}}}`,
			`{"restapi.listen":["/ip4/0.0.0.0/tcp/9094"]}`, "requires no credentials"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, "service.json"), []byte(test.file), 0o600); err != nil {
				t.Fatal(err)
			}
			taken, err := FromIPFSCluster(dir, environmentOf(nil))
			if err != nil {
				t.Fatal(err)
			}
			got, err := json.Marshal(taken.Settings)
			if err != nil || string(got) != test.settings {
				t.Errorf("got  %s (%v)\nwant %s", got, err, test.settings)
			}
			if notes := strings.Join(warnings(taken), "\n"); (notes == "") != (test.note == "") || !strings.Contains(notes, test.note) {
				t.Errorf("notes %q, want %q", notes, test.note)
			}
		})
	}
}

// warnings returns the notes other than the lists of ignored settings.
func warnings(taken TakenOver) []string {
	return slices.DeleteFunc(slices.Clone(taken.Notes), func(note string) bool { return strings.HasPrefix(note, ignoredPrefix) })
}

// A setting that is not carried over is named, also one that this version does not know.
func TestTakeOverNamesEverySetting(t *testing.T) {
	dir := t.TempDir()
	file := `{"cluster":{"connection_manager":{"high_water":9},"future_key":1},"consensus":{"crdt":{"cluster_name":"x"}},"api":{"restapi":{"read_timeout":"1s"}},
		"ipfs_connector":{"ipfshttp":{"pin_timeout":"2m0s"}},"observations":{"metrics":{"enable_stats":true}},"datastore":{"pebble":{"pebble_options":{}}}}`
	if err := os.WriteFile(filepath.Join(dir, "service.json"), []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	taken, err := FromIPFSCluster(dir, environmentOf(map[string]string{"CLUSTER_IPFSHTTP_UNPINDISABLE": "true"}))
	for _, key := range []string{"connection_manager", "future_key", "cluster_name", "read_timeout", "pin_timeout", "enable_stats", "pebble_options", "unpin_disable"} {
		if notes := strings.Join(taken.Notes, "\n"); err != nil || !strings.Contains(notes, key) {
			t.Errorf("%s is not named (%v):\n%s", key, err, notes)
		}
	}
}

func TestTakeOverRefuses(t *testing.T) {
	for file, want := range map[string]string{
		"":                               "no such file",
		"{":                              "expected a JSON object",
		`{"peername":"one of ours"}`:     "not an IPFS Cluster configuration",
		`{"source":"http://127.0.0.1/"}`: "save them as service.json",
		`{"cluster":{"replication_factor_min":"many"}}`: "CLUSTER_REPLICATIONFACTORMIN (replication.min)",
		`{"cluster":{},"consensus":["raft"]}`:           "consensus: expected a JSON object",
	} {
		dir := t.TempDir()
		if file != "" {
			if err := os.WriteFile(filepath.Join(dir, "service.json"), []byte(file), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := FromIPFSCluster(dir, environmentOf(nil)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", file, err, want)
		}
	}
}

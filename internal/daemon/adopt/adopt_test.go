package adopt

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/node"
)

func TestCarryNetwork(t *testing.T) {
	const id = "12D3KooWEks2S21Gd4MYnSnHgm2A4LE3Qj6HHYVeDQTErssuhrwe"
	own := []string{"/ip4/127.0.0.1/tcp/1/p2p/" + id}
	for name, test := range map[string]struct {
		found    node.ExistingNetwork
		swarmKey bool
		want     map[string]any
		note     string
	}{
		"defaults":      {found: node.ExistingNetwork{DefaultBootstrap: true}, want: map[string]any{}},
		"own bootstrap": {found: node.ExistingNetwork{Bootstrap: own}, want: map[string]any{"ipfs.bootstrap": own}},
		"services": {found: node.ExistingNetwork{DefaultBootstrap: true, Bootstrap: own, HTTPRetrieval: true, DelegatedRouters: []string{"https://router.example", "ftp://router.example"},
			DNSResolvers: map[string]string{"eth.": "https://dns.example"}}, note: "not carried over: ipfs.delegated_routers",
			want: map[string]any{"ipfs.bootstrap": []string{"auto", own[0]}, "ipfs.http_retrieval": true, "ipfs.delegated_routers": []string{"https://router.example"},
				"ipfs.dns_resolvers": map[string]string{"eth.": "https://dns.example"}}},
		"private": {found: node.ExistingNetwork{NotPublic: []string{"why"}, Peering: own}, note: "ipfs.admit lists them",
			want: map[string]any{"ipfs.public": false, "ipfs.bootstrap": []string{}, "ipfs.peering": own}},
		"swarm key": {found: node.ExistingNetwork{NotPublic: []string{"why"}, Bootstrap: own, Peering: own}, swarmKey: true, note: "private because why",
			want: map[string]any{"ipfs.public": false, "ipfs.bootstrap": own, "ipfs.peering": own, "ipfs.admit": []string{id}}},
	} {
		got := Result{Settings: map[string]any{}}
		got.carryNetwork(test.found, test.swarmKey)
		if !reflect.DeepEqual(got.Settings, test.want) || !strings.Contains(strings.Join(got.Notes, "\n"), test.note) {
			t.Errorf("%s: %v, notes %q", name, got.Settings, got.Notes)
		}
	}
}

func TestCarryDenylists(t *testing.T) {
	lists, empty := t.TempDir(), t.TempDir()
	dirs := []string{lists, empty, filepath.Join(empty, "missing")}
	for text, usable := range map[string]bool{"/ipns/bad.example\n": true, "version: 2\n---\n": false} {
		if err := os.WriteFile(filepath.Join(lists, "a.deny"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got := Result{Settings: map[string]any{}}
		if err := got.carryDenylists(dirs); (err == nil) != usable || usable && !reflect.DeepEqual(got.Settings["ipfs.gateway_denylists"], dirs[:1]) {
			t.Errorf("%q: %v, %v", text, got.Settings, err)
		}
	}
}

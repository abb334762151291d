package node

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	kubo "github.com/ipfs/kubo/config"
)

// networkOf returns the network settings of Kubo's default config with JSON changes applied.
func networkOf(t *testing.T, changes string, hasSwarmKey bool) ExistingNetwork {
	t.Helper()
	k, err := kubo.InitWithIdentity(kubo.Identity{})
	if err == nil {
		err = json.Unmarshal([]byte(changes), k)
	}
	if err != nil {
		t.Fatal(err)
	}
	return existingNetwork(k, hasSwarmKey)
}

func TestAdoptedPrivacy(t *testing.T) {
	for changes, reason := range map[string]string{
		`{}`:                                       "",
		`{"Routing": {"Type": "dhtclient"}}`:       "",
		`{"Bootstrap": ["` + deadAddr + `"]}`:      "",
		`{"Routing": {"Type": "none"}}`:            "Routing.Type is none",
		`{"Routing": {"Type": "delegated"}}`:       "Routing.Type is delegated",
		`{"Routing": {"Type": "custom"}}`:          "Routing.Type is custom",
		`{"Bootstrap": []}`:                        "Bootstrap",
		`{"Bootstrap": null}`:                      "Bootstrap",
		`{"AutoConf": {"Enabled": false}}`:         "Bootstrap",
		`{"AutoConf": {"URL": "http://own"}}`:      "Bootstrap",
		`{"Provide": {"Enabled": false}}`:          "Provide.Enabled",
		`{"Provide": {"DHT": {"Interval": "0s"}}}`: "Provide.DHT.Interval",
		`{"Provide": {"Strategy": "mfs"}}`:         "Provide.Strategy",
		`{"Bitswap": {"ServerEnabled": false}}`:    "Bitswap.ServerEnabled",
	} {
		if got := strings.Join(networkOf(t, changes, false).NotPublic, ";"); (got == "") != (reason == "") || !strings.Contains(got, reason) {
			t.Errorf("%s: %q, want %q", changes, got, reason)
		}
	}
	if got := networkOf(t, `{}`, true).NotPublic; len(got) != 1 {
		t.Errorf("with a swarm.key: %q", got)
	}
}

func TestAdoptedNetwork(t *testing.T) {
	address, id, _ := strings.Cut(deadAddr, "/p2p/")
	got := networkOf(t, `{"Bootstrap": ["auto", "`+deadAddr+`"], "Peering": {"Peers": [{"ID": "`+id+`", "Addrs": ["`+address+`"]}, {"ID": "`+id+`"}]},
		"Routing": {"DelegatedRouters": ["auto", "https://router.example"]}, "DNS": {"Resolvers": {"eth.": "https://dns.example"}},
		"API": {"Authorizations": {"me": {"AuthSecret": "bearer:x"}}}}`, false)
	want := ExistingNetwork{DefaultBootstrap: true, Bootstrap: []string{deadAddr}, Peering: []string{deadAddr, "/p2p/" + id}, DelegatedRouters: []string{"https://router.example"},
		HTTPRetrieval: true, DNSResolvers: map[string]string{"eth.": "https://dns.example"}, Ignored: got.Ignored}
	if !reflect.DeepEqual(got, want) || len(got.Ignored) != 2 {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

package config

import (
	"maps"
	"strings"
	"testing"
)

func TestPeerSendsNoCredentialsInTheClear(t *testing.T) {
	type flags = map[string]string
	for _, test := range []struct {
		set     flags
		refused bool
	}{
		{flags{"ipfs.node": "http://kubo.example:5001", "ipfs.node_auth": secretPart}, true},
		{flags{"ipfs.node": "/ip4/192.0.2.1/tcp/5001", "ipfs.node_auth": secretPart}, true},
		{flags{"ipfs.source_gateways": "http://me:" + secretPart + "@gateway.example"}, true},
		{flags{"ipfs.source_gateways": "https://a.example,http://gateway.example?token=" + secretPart}, true},
		{flags{"tracing.endpoint": "http://collector.example", "tracing.headers": "Authorization=" + secretPart}, true},
		{flags{"ipfs.node": "http://kubo.example:5001"}, false},
		{flags{"ipfs.node": "https://kubo.example", "ipfs.node_auth": secretPart}, false},
		{flags{"ipfs.node": "http://127.0.0.1:5001", "ipfs.node_auth": secretPart}, false},
		{flags{"ipfs.node": "unix:///run/api.sock", "ipfs.node_auth": secretPart}, false},
		{flags{"ipfs.source_gateways": "http://gateway.example"}, false},
	} {
		_, err := Load("", env(nil), maps.Clone(test.set))
		if (err != nil) != test.refused || err != nil && (!strings.Contains(err.Error(), "force_http") || strings.Contains(err.Error(), secretPart)) {
			t.Errorf("%v: %v", test.set, err)
		}
		if _, err := Load("", env(flags{"CLUSTER_FORCE_HTTP": "true"}), test.set); err != nil {
			t.Errorf("%v with CLUSTER_FORCE_HTTP: %v", test.set, err)
		}
	}
}

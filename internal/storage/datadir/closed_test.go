package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
)

func TestPrivateImpliesGatewayAuth(t *testing.T) {
	type flags = map[string]string
	existing, joined := t.TempDir(), t.TempDir()
	if _, err := Bootstrap(existing); err != nil {
		t.Fatal(err)
	}
	writeAsDaemon(t, existing)
	if err := SaveInherited(joined, api.Restrictions{Private: true}); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		dir  string
		set  flags
		auth bool
		want config.GatewayDefault
	}{
		"new":           {t.TempDir(), flags{"ipfs.public": "false"}, true, config.GatewayRestricted},
		"existing":      {existing, flags{"ipfs.public": "false"}, true, config.GatewayRestricted},
		"joined":        {joined, nil, true, config.GatewayRestricted},
		"without users": {existing, flags{"ipfs.public": "false", "http.users": ""}, false, config.GatewayRestricted},
		"opened":        {existing, flags{"ipfs.public": "false", "ipfs.gateway_auth": "false"}, false, config.GatewayAsSet},
		"public":        {existing, nil, false, config.GatewayPublic},
	} {
		if c, _ := gatewaySettings(t, test.dir, test.set); c.GatewayAuth != test.auth || c.GatewayDefault != test.want || UpgradeWarnings(test.dir, c) != nil {
			t.Errorf("%s: gateway_auth is %t with the default %d", name, c.GatewayAuth, c.GatewayDefault)
		}
	}
}

func TestProtectedNodeStaysClosed(t *testing.T) {
	type flags = map[string]string
	repo := func(text string) string {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "config"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	protected := repo(`{"API": {"Authorizations": {"me": {"AuthSecret": "bearer:x", "AllowedPaths": ["/api/v0"]}}}}`)
	for name, test := range map[string]struct {
		set    flags
		closed bool
	}{
		"API.Authorizations": {flags{"ipfs.repo": protected}, true},
		"external node":      {flags{"ipfs.node": "http://127.0.0.1:5001", "ipfs.node_auth": "bearer:x"}, true},
		"opened":             {flags{"ipfs.repo": protected, "http.cluster_users": "false"}, false},
		"an open Kubo":       {flags{"ipfs.repo": repo(`{"API": {"Authorizations": null}}`)}, false},
		"no repository yet":  {flags{"ipfs.repo": t.TempDir()}, false},
	} {
		settings, err := LoadSettings(t.TempDir(), func(string) (string, bool) { return "", false }, test.set)
		if err != nil || settings.Restrictions().Credentials != test.closed {
			t.Errorf("%s: %+v, %v", name, settings.Restrictions(), err)
		}
	}
}

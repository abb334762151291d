package datadir

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/config"
)

// firstReleaseDir is a data directory as the first release writes it: without a checksum.
func firstReleaseDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	text := `{"cluster_id": "c", "secret": "` + strings.Repeat("ab", 32) + `", "founder": true}`
	if err := os.WriteFile(filepath.Join(dir, clusterFile), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

// writeAsDaemon writes the files that a running peer writes.
func writeAsDaemon(t *testing.T, dir string) {
	t.Helper()
	info, err := LoadClusterInfo(dir)
	if err == nil {
		err = info.Save(dir)
	}
	if err == nil {
		err = WriteJSON(filepath.Join(dir, NodesFile), []string{})
	}
	if err != nil {
		t.Fatal(err)
	}
}

func gatewaySettings(t *testing.T, dir string, flags map[string]string) (c config.Config, warnings string) {
	t.Helper()
	all := map[string]string{"http.users": "me:secret", "ipfs.gateway_listen": "/ip4/127.0.0.1/tcp/8080"}
	maps.Copy(all, flags)
	settings, err := LoadSettings(dir, func(string) (string, bool) { return "", false }, all)
	if err != nil {
		t.Fatal(err)
	}
	return settings.Config, strings.Join(settings.Warnings(), "\n")
}

func TestUpgradeKeepsGatewayCredentials(t *testing.T) {
	dir := firstReleaseDir(t)
	for start := range 2 {
		c, warnings := gatewaySettings(t, dir, nil)
		if !c.GatewayAuth || warnings != "" {
			t.Errorf("start %d: gateway_auth is %t, warnings: %s", start, c.GatewayAuth, warnings)
		}
		unlock, err := Lock(dir)
		if err != nil {
			t.Fatal(err)
		}
		if changes := UpgradeWarnings(dir, c); (len(changes) > 0) != (start == 0) {
			t.Errorf("start %d: %q", start, changes)
		}
		writeAsDaemon(t, dir)
		if err := unlock(); err != nil {
			t.Fatal(err)
		}
	}
	if c, warnings := gatewaySettings(t, dir, map[string]string{"ipfs.gateway_auth": "false"}); c.GatewayAuth || c.GatewayDefault != config.GatewayAsSet || warnings != "" {
		t.Errorf("an explicit false: gateway_auth is %t, warnings: %s", c.GatewayAuth, warnings)
	}
	if c, _ := gatewaySettings(t, dir, map[string]string{"http.users": ""}); c.GatewayDefault != config.GatewayRestricted || len(c.Validate()) > 0 {
		t.Errorf("without users: default %d, problems %v", c.GatewayDefault, c.Validate())
	}
}

func TestPublicGatewayStaysPublicAndWarns(t *testing.T) {
	upgraded, created := firstReleaseDir(t), t.TempDir()
	if err := WriteJSON(filepath.Join(upgraded, NodesFile), []string{}); err != nil {
		t.Fatal(err)
	}
	if _, err := Bootstrap(created); err != nil {
		t.Fatal(err)
	}
	for name, dir := range map[string]string{"already upgraded": upgraded, "new": created, "empty": t.TempDir()} {
		unlock, err := Lock(dir)
		if err != nil {
			t.Fatal(err)
		}
		c, warnings := gatewaySettings(t, dir, nil)
		if c.GatewayAuth || !strings.Contains(warnings, "ipfs.gateway_auth is not set") || UpgradeWarnings(dir, c) != nil {
			t.Errorf("%s: gateway_auth is %t, warnings: %s", name, c.GatewayAuth, warnings)
		}
		for key, value := range map[string]string{"ipfs.gateway_auth": "false", "http.users": "", "ipfs.gateway_listen": ""} {
			if _, warnings := gatewaySettings(t, dir, map[string]string{key: value}); warnings != "" {
				t.Errorf("%s, %s=%s: %s", name, key, value, warnings)
			}
		}
		if err := unlock(); err != nil {
			t.Fatal(err)
		}
	}
}

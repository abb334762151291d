package config

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func TestStraySpacesInVariablesAndTheirFiles(t *testing.T) {
	dir := t.TempDir()
	load := func(variables map[string]string) Config {
		t.Helper()
		e, err := Load(filepath.Join(dir, "none"), env(variables), nil)
		if err != nil {
			t.Errorf("%q: %v", variables, err)
		}
		return e.Config
	}
	const first, second = "/ip4/127.0.0.1/tcp/1", "/ip4/127.0.0.1/tcp/2"
	clean := map[string]string{"CLUSTER_PEERNAME": "a", "CLUSTER_LOG_LEVEL": "debug", "CLUSTER_CLUSTER_VOTERS": "3", "CLUSTER_TAGS": "zone=a",
		"CLUSTER_IPFS_PUBLIC": "false", "CLUSTER_IPFS_STORAGE_MAX": "5GB", "CLUSTER_RESTAPI_LISTEN": first + "," + second, "CLUSTER_HTTP_USERS": "a:b"}
	padded, files := map[string]string{}, map[string]string{}
	for name, value := range clean {
		padded[name], files[name+fileSuffix] = "\ufeff "+value+" \r", filepath.Join(dir, name)+" \r"
		if name == "CLUSTER_RESTAPI_LISTEN" {
			value = "# one, two\r\n" + first + " \r\n\r\n" + second
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte("\ufeff"+value+" \r\n \r\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, variables := range []map[string]string{padded, files} {
		if !reflect.DeepEqual(load(variables), load(clean)) {
			t.Errorf("%q gives other settings", variables)
		}
	}
	if got := load(map[string]string{"CLUSTER_IPFS_REPO": "ipfs "}).IPFSRepo; got != "ipfs " {
		t.Errorf("the peer moves to the repository %q", got)
	}
}

func TestBlankSecretFileIsReported(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(path, []byte(" \r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	e, err := Load("", env(map[string]string{"CLUSTER_RESTAPI_LIBP2P_SECRET_FILE": path}), nil)
	if got := strings.Join(e.Warnings(), "\n"); err != nil || !strings.Contains(got, "LIBP2P_SECRET_FILE: the file is empty") {
		t.Errorf("%q, %v", got, err)
	}
}

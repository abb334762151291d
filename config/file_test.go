package config

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestFileErrorsNameTheLine(t *testing.T) {
	for text, want := range map[string]string{
		"{\"ipfs\": {\"public\": false},\n \"ipfs\": {\"storage_max\": \"1TB\"}}": `line 2, column 2: the key "ipfs" occurs twice`,
		"{\"ipfs\": {\"public\": false,\r\"public\": true}}":                      `line 2, column 1: the key "public" occurs twice`,
		"{\"ipfs\": {\"public\": false},\n\"ipfs.public\": true}":                 `line 2: the key "ipfs.public" occurs twice`,
		`{"tags": {"zone": "a", "zone": "b"}}`:                                    `the key "zone" occurs twice`,
		"{\n \"replication\": {\"min\": 2,\n}\n}":                                 "line 2, column 26: JSON allows no comma before }",
		"{\n// private\n}":                       "line 2, column 1: JSON allows no comments",
		"{\"peername\": \"a\"\n\"tags\": {}}":    "line 2, column 1: invalid JSON",
		"{\n\"peername\": \"Z\xfcrich\"}":        "line 2: the text is not UTF-8",
		"{\n\"log\": {\n\"levl\": 1}}":           `line 3: unknown key "log.levl"`,
		"{\n\"cluster\": {\n\"voters\": \"x\"}}": "line 3: cluster.voters",
		`{"peername": “a”}`:                      "line 1, column 14: JSON strings are in straight double quotes",
		`{"peername": "C:\Users"}`:               `write a backslash in a string as \\`,
		`{"peername": "se\u' ret"}`:              `write a backslash in a string as \\;`,
		"null":                                   "expected a JSON object",
		"":                                       "empty or truncated",
	} {
		path := writeConfig(t, text)
		_, err := Load(path, env(nil), nil)
		if err == nil || !strings.HasPrefix(err.Error(), path) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "{}") {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestValuesAsPeopleWriteThem(t *testing.T) {
	path := writeConfig(t, `{"ipfs": {"storage_max": "1,5TB"}, "backup": {"interval": "1d"}, "tags": {"rack": 1, "zone": " a "}, "allocator": {"require": ["zone:a", "disk=ssd"]}}`)
	e, err := Load(path, env(map[string]string{"CLUSTER_REPLICATION_MAX": "3\r"}), nil)
	if err != nil || e.IPFSStorageMax != 1.5e12 || e.BackupInterval != 24*time.Hour || e.ReplicationMax != 3 || len(e.Warnings()) > 0 ||
		!maps.Equal(e.Tags, map[string]string{"rack": "1", "zone": "a"}) || !slices.Equal(e.Require, []string{"zone=a", "disk=ssd"}) {
		t.Errorf("got %+v, %v", e.Config, err)
	}
}

func TestAmbiguousValuesWarn(t *testing.T) {
	e, err := Load(writeConfig(t, `{"ipfs": {"storage_max": "1,500GB"}}`), env(map[string]string{"CLUSTER_HTTP_USERS_FILE": writeConfig(t, "ann:"+secretPart+",\n")}), nil)
	warnings := strings.Join(e.Warnings(), "\n")
	if err != nil || e.IPFSStorageMax != 1.5e12 || e.Users["ann"] != secretPart+"," ||
		!strings.Contains(warnings, "read as 1.5 TB") || !strings.Contains(warnings, "line 1: the final comma") || strings.Contains(warnings, secretPart) {
		t.Errorf("got %d bytes, %v; warnings: %s", e.IPFSStorageMax, err, warnings)
	}
}

func TestSecretInPlaceOfAPathIsNotPrinted(t *testing.T) {
	for _, name := range []string{"CLUSTER_HTTP_USERS_FILE", "CLUSTER_IPFS_NODE_AUTH_FILE", "CLUSTER_RESTAPI_LIBP2P_SECRET_FILE"} {
		if _, err := Load("", env(map[string]string{name: "ann:" + secretPart}), nil); err == nil || !strings.Contains(err.Error(), name) || strings.Contains(err.Error(), secretPart) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestVariablesThatWouldBeIgnoredStopTheStart(t *testing.T) {
	for entry, hint := range map[string]string{
		"CLUSTER_IPFS_PUBLIK=false":                                       "CLUSTER_IPFS_PUBLIC",
		"CLUSTER_IPFS_PRIVATE=true":                                       "CLUSTER_IPFS_PUBLIC=false",
		"CLUSTER_PRIVATE=true":                                            "CLUSTER_IPFS_PUBLIC=false",
		"CLUSTER_HTTP_SECURE=true":                                        "CLUSTER_HTTP_USERS_FILE",
		"CLUSTER_IPFS_GATEWAY_PUBLIC=false":                               "CLUSTER_IPFS_GATEWAY_AUTH=true",
		"CLUSTER_PUBLIC=false":                                            "CLUSTER_IPFS_PUBLIC",
		"CLUSTER_IFPS_PUBLIC=false":                                       "CLUSTER_IPFS_PUBLIC",
		"CLUSTER_IPFSPUBLIC=false":                                        "CLUSTER_IPFS_PUBLIC",
		"CLUSTR_IPFS_PUBLIC=false":                                        "CLUSTER_IPFS_PUBLIC",
		"cluster_ipfs_public=false":                                       "CLUSTER_IPFS_PUBLIC",
		"HOLDFAST_IPFS_PUBLIC=false":                                      "CLUSTER_IPFS_PUBLIC",
		"CLUSTER_GATEWAY_AUTH=true":                                       "CLUSTER_IPFS_GATEWAY_AUTH",
		"CLUSTER_LISTEN=/ip4/0.0.0.0/tcp/1":                               "CLUSTER_CLUSTER_LISTEN",
		"CLUSTER_IPFSPROXY_LISTN=":                                        "CLUSTER_IPFSPROXY_LISTEN",
		"CLUSTER_REPLICATION_MIM=2":                                       "CLUSTER_REPLICATION_MIN",
		"CLUSTER_REPLICATION=3":                                           "",
		"CLUSTER_BACKUP_DIRECTORY=/b":                                     "",
		"CLUSTER_RESTAPI_PORT=1":                                          "",
		"CLUSTER_FOUNDR=a":                                                "CLUSTER_FOUNDER",
		"CLUSTER_REPLICATIONFACTORMIN=3":                                  "CLUSTER_REPLICATION_MIN",
		"CLUSTER_REPLICATIONFACTORMN=3":                                   "CLUSTER_REPLICATION_MIN",
		"CLUSTER_IPFSHTTP_UNPINDISABLE=true":                              "--protect",
		"CLUSTER_CRDT_CLUSTERNAME=a":                                      "IPFS Cluster",
		"CLUSTER_MONITORPINGINTERVAL=2s":                                  "IPFS Cluster",
		"CLUSTER_PRIVATEKEY=" + secretPart:                                "IPFS Cluster",
		"CLUSTER_RESTAPI_BASICAUTHCREDENTIALS=" + secretPart:              "CLUSTER_HTTP_USERS",
		"CLUSTER_PINSVCAPI_SSLCERTFILE=a":                                 "CLUSTER_HTTP_TLS_CERT",
		"CLUSTER_HTTP_USER=" + secretPart:                                 "CLUSTER_HTTP_USERS",
		"CLUSTER_HTTP_USERS_FILES=a":                                      "CLUSTER_HTTP_USERS_FILE",
		"CLUSTER_HTTP_TLSCERT=a":                                          "CLUSTER_HTTP_TLS_CERT",
		"CLUSTER_PASSWORD_FILE=a":                                         "config show",
		"CLUSTER_ID=12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA": "IPFS Cluster",
	} {
		name, _, _ := strings.Cut(entry, "=")
		_, err := CheckEnvironment([]string{entry})
		if err == nil || !strings.HasPrefix(err.Error(), name) || !strings.Contains(err.Error(), hint) || strings.Contains(err.Error(), secretPart) {
			t.Errorf("%s: %v, want an error with %q", name, err, hint)
		}
	}
}

func TestVariablesOfOtherProgramsStopNothing(t *testing.T) {
	for entry := range strings.FieldsSeq(`PATH=/bin IPFS_PATH=/x IPFS_CLUSTER_PATH=/x HOLDFAST_GATEWAY_AUTH=true HOLDFAST_LOG_LEVEL=info
		CLUSTER_DIR=/x CLUSTER_IMPORT_TOKEN=x CLUSTER_DIST_PASSWORD=x CLUSTER_HTTP_USERS_FILE=/x CLUSTER_TAGS=a:b CLUSTER_URL=x
		CLUSTER_NAME=a CLUSTER_ID=MkU3OEVBNTcwNTJENDM2Qk CLUSTER_DOMAIN=a CLUSTER_REGION=a CLUSTER_ENDPOINT=a CLUSTER_IP=a CLUSTER_CIDR=a
		CLUSTER_TYPE=a CLUSTER_SIZE=3 CLUSTER_NODE=a CLUSTER_NODES=a CLUSTER_NODE_NAME=a CLUSTER_ENV=a CLUSTER_VERSION=1 CLUSTER_PORT=1
		CLUSTER_CA_CERTIFICATE=a CLUSTER_API_TOKEN=a CLUSTER_LOG_DIR=a CLUSTER_DISK_SIZE=1 CLUSTER_PUBLIC_IP=a CLUSTER_PRIVATE_IP=a
		CLUSTER_SERVICE_HOST=10.0.0.1 CLUSTER_PORT_9094_TCP_ADDR=10.0.0.1 CLUSTER_API_SERVICE_PORT_HTTP=1 CLUSTER_PORT=tcp://10.0.0.1:1
		CLUSTER_IPFS_PORT=tcp://10.0.0.1:1 CLUSTER_IPFS_SERVICE_PORT=1 CLUSTER_AUTH_SERVICE_HOST=a CLUSTER_RESTAPI_SSLKEYFILE=`) {
		if _, err := CheckEnvironment([]string{entry}); err != nil {
			t.Error(err)
		}
	}
}

func TestIPFSClusterVariablesNameSettings(t *testing.T) {
	for name, key := range ipfsClusterKeys {
		if key != "" && !isSetting(key) {
			t.Errorf("%s became %q, which is no setting", name, key)
		}
	}
}

func TestUnknownKeysStopTheStart(t *testing.T) {
	for _, text := range []string{`{"ipfs": {"publik": false}}`, `{"ipfs": {"private": true}}`, `{"IPFS": {"public": false}}`,
		`{"public": false}`, `{"ipfs": {"public": null}}`, `{"cluster": {"replication_factor_min": 3}}`} {
		path := filepath.Join(t.TempDir(), "service.json")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Load(path, env(nil), nil); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

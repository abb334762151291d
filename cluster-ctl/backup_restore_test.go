package main

import (
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestOmittedSecretsNameAnotherSnapshot(t *testing.T) {
	all := []api.BackupSnapshot{{ID: "old", Cluster: "a"}, {ID: "newer", Cluster: "a"}, {ID: "foreign", Cluster: "b"}, {ID: "latest", Cluster: "a", Secrets: 2}}
	if got := omittedSecrets(all[3], all); !strings.HasSuffix(got, "2 IPNS names and webhooks") {
		t.Errorf("without another snapshot: %s", got)
	}
	for i := range 3 {
		all[i].Files.Secrets = "file"
	}
	if got := omittedSecrets(all[3], all); !strings.HasSuffix(got, " newer") {
		t.Errorf("with others: %s", got)
	}
}

package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore"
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

func TestRestoreThatSkipsPinsIsIncomplete(t *testing.T) {
	summary := restore.Summary{Pins: 7, Pinned: 5, Skipped: 2, Shortfall: errors.New("--revert namespace")}
	var out strings.Builder
	writeRestoreReport(&out, restoreReport{Summary: summary})
	incomplete, _ := errors.AsType[*incompleteBackupError](restoreOutcome(summary))
	if !strings.Contains(out.String(), "5 of 7 pins") || incomplete == nil || incomplete.exitCode != exitIncomplete {
		t.Errorf("got %v after\n%s", incomplete, &out)
	}
}

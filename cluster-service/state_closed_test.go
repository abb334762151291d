package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

func TestImportKeepsAccessClosed(t *testing.T) {
	slow.Test(t)
	const users = "--set=http.users=ann:a-long-password"
	source, private, public := newStoppedPeer(t), newStoppedPeer(t), stoppedPeer{t, filepath.Join(t.TempDir(), "peer")}
	mustRun(t, "init", "--dir", public.dir)
	source.mustImport(`{"cid":"bafkqaaa","name":"secret"}`, "1 stored")
	for _, export := range []string{source.export(users), source.export(users, "--namespace=default")} {
		if strings.Count(export, "\n") != 1 {
			t.Errorf("IPFS Cluster cannot read the export:\n%s", export)
		}
		if _, err := public.tryImport(export, users); err == nil || !strings.Contains(err.Error(), "ipfs.public") {
			t.Fatalf("into a public cluster: %v", err)
		}
		if _, err := private.tryImport(export); err == nil || !strings.Contains(err.Error(), "http.users") {
			t.Fatalf("into a cluster without users: %v", err)
		}
	}
	public.wantNames("")
	private.wantNames("")
	private.mustImport(source.export(users), "1 stored", users)
	public.mustImport(source.export(users), "1 stored", "--allow-open")
}

func TestImportThatLeavesSomethingOutFails(t *testing.T) {
	slow.Test(t)
	p := newStoppedPeer(t)
	p.mustImport(strings.Replace(namespaceLine("a"), `"max_pins":1`, `"max_pins":5`, 1), "created 1 namespaces")
	p.mustImport(namespaceLine("a"), "keep", "--dry-run")
	if _, err := p.tryImport(namespaceLine("a")); err == nil || !strings.Contains(err.Error(), "--revert settings") {
		t.Errorf("without the saved quota: %v", err)
	}
	p.mustImport(namespaceLine("a"), "keep", "--keep-changes")
}

func TestDataDirectoryThatIsNoPathIsRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	if _, err := runWith(t, "init", "--dir=~/peer"); err == nil || !strings.Contains(err.Error(), "not expanded") {
		t.Errorf("got %v", err)
	}
}

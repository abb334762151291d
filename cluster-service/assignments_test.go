package main

import (
	"strings"
	"testing"
)

func TestMistypedPasswordIsNotPrinted(t *testing.T) {
	dir := t.TempDir()
	for _, line := range []string{
		"config show --set http.users ann:s3cr3t", "config show --set ann:s3cr3t", "config show --set http.users:ann:s3cr3t==",
		"config show --set ipfs.node_auth= s3cr3t", "state import --set http.users ann:s3cr3t", "config show http.users=ann:s3cr3t",
		"config show --set ipfs.node=http://ann:1/s3cr3t@localhost",
		"ann:s3cr3t", "state ann:s3cr3t", "state import https://ann:s3cr3t@127.0.0.1:1/x",
	} {
		if out, err := runWith(t, append(strings.Fields(line), "--dir", dir)...); err == nil || strings.Contains(out+err.Error(), "s3cr3t") {
			t.Errorf("%s: %v; printed %q", line, err, out)
		}
	}
}

func TestSeveralSettingsInOneFlag(t *testing.T) {
	out := mustRun(t, "config", "show", "--dir", t.TempDir(), "--set", "peername=a,allocator.require=zone=a,tags=b,replication.max=3,tags=zone:a,rack=1")
	out = strings.Join(strings.Fields(out), " ")
	for _, want := range []string{"peername a flag", "allocator.require zone=a,tags=b flag", "replication.max 3 flag", "tags rack:1,zone:a flag"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing in %s", want, out)
		}
	}
}

package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

func recordLine(kind, namespace, name, value string) string {
	return fmt.Sprintf(`{"type":"record","kind":%q,"namespace":%q,"name":%q,"value":%q}`+"\n", kind, namespace, name, value)
}

// wantRecords checks the KIND:NAMESPACE:NAME of the records in an export.
func (p stoppedPeer) wantRecords(want string, flags ...string) {
	p.t.Helper()
	summary, err := backup.Read(strings.NewReader(p.export(flags...)), backup.Rules{}, func(backup.Entry) error { return nil })
	var got []string
	for _, record := range summary.Tenants.Records {
		got = append(got, record.Kind+":"+record.Namespace+":"+record.Name)
	}
	if err != nil || strings.Join(got, " ") != want {
		p.t.Fatalf("the peer has the records %q, want %q; %v", got, want, err)
	}
}

func TestRecordsAreRestored(t *testing.T) {
	slow.Test(t)
	p := newStoppedPeer(t)
	publication := func(sequence int) string {
		return recordLine("publication", "a", "pinset", fmt.Sprintf(`{"namespace":"a","sequence":%d}`, sequence))
	}
	later := func(value string) string {
		return recordLine("later", "", "x", value) + recordLine("later", "a", "y", value) + recordLine("later", "default", "z", value)
	}
	for text, want := range map[string]string{later(""): "lacks these namespaces", recordLine("follow", "default", "x", "[]"): "is invalid"} {
		if _, err := p.tryImport(text); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "nothing was changed") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	p.mustImport(namespaceLine("a")+namespaceLine("b")+later("first")+publication(5), "4 records: 4 stored")
	p.mustImport(later("second")+publication(4), "4 records")
	mustRun(t, "recover", "--dir", p.dir, "--force-new-cluster", "--yes")
	export := p.export()
	if strings.Count(export, `"value":"first"`) != 3 || !strings.Contains(export, `sequence\":5`) {
		t.Errorf("existing records were replaced:\n%s", export)
	}
	p.wantRecords("later:a:y publication:a:pinset", "--namespace", "a")
	p.wantRecords("later:default:z", "--namespace", "default")
	p.mustImport(export, "skipped 4 records", "--from-namespace", "a", "--namespace", "b")
	if out, err := p.tryImport(publication(6), "--replace"); err == nil || !strings.Contains(out, "1 records such as follows") {
		t.Errorf("without an answer: %v\n%s", err, out)
	}
	p.mustImport(publication(6), "1 stored, 0 already present\nremoved 1 records", "--replace", "--yes")
	p.wantRecords("later::x later:default:z publication:a:pinset")
	mustRun(t, "state", "check", "--dir", p.dir)
}

// The export is of release 143d6d8e. Its pin "look-alike" has the CID and metadata of a removed follow.
func TestExportedClaimsBecomeRecords(t *testing.T) {
	export, err := os.ReadFile("testdata/follows-as-claims.ndjson")
	if err != nil {
		t.Fatal(err)
	}
	p := newStoppedPeer(t)
	p.mustImport(string(export), "5 stored")
	p.mustImport(string(export), "0 stored, 5 already present", "--replace")
	p.wantRecords("follow:acme:/ipns/two.test follow:default:/ipns/one.test publication:default:pinset")
	p.wantNames("acme/look-alike default/published pinset")
}

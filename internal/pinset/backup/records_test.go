package backup_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Later releases must read these lines.
const exportedRecords = `{"type":"record","kind":"note","namespace":"","name":"all","value":"{\"a\": \"<1>\"}","reference":"needs records","export_begins":true}
{"type":"record","kind":"note","namespace":"default","name":"own","value":"","reference":"needs records","export_ends":2}
`

func TestExportHasRecordsWithoutSecrets(t *testing.T) {
	log := recordtest.NewLog(t)
	for _, change := range []state.RecordChange{
		{Key: state.RecordKey{Kind: "note", Name: "all"}, Value: `{"a": "<1>"}`},
		{Key: state.RecordKey{Kind: "note", Namespace: "default", Name: "own"}},
		{Key: state.RecordKey{Kind: "key", Namespace: "default", Name: "hidden"}, Secret: state.Secret("key")},
	} {
		if err := log.Apply(state.RecordCommand{RecordChange: change}.Encode()); err != nil {
			t.Fatal(err)
		}
	}
	dumped, err := backup.DumpTenants(t.Context(), log.Pinset, epoch)
	if text := exportRecords(t, dumped); err != nil || text != exportedRecords {
		t.Errorf("%v; exported:\n%s", err, text)
	}
	// Scheduled backups compare the two to notice a change.
	if _, summary, err := readClaims(exportedRecords, backup.Rules{}); err != nil || !slices.Equal(summary.Tenants.Records, dumped.Records) {
		t.Errorf("read %+v, %v", summary, err)
	}
}

func TestInvalidRecordLines(t *testing.T) {
	for want, edit := range map[string][2]string{
		"needs the fields":      {`"namespace":"default",`, ``},
		`must be "record"`:      {`"record"`, `"Record"`},
		"unknown field":         {`"value":""`, `"value":"","secret":"x"`},
		"invalid record kind":   {`"note"`, `"a note"`},
		"invalid namespace":     {`"default"`, `"*"`},
		"invalid note name":     {`"own"`, `""`},
		"a duplicate of line 1": {`"default","name":"own"`, `"","name":"all"`},
		"too large":             {`"value":""`, `"value":"` + strings.Repeat("v", state.MaxRecordBytes+1) + `"`},
	} {
		if _, _, err := readClaims(strings.Replace(exportedRecords, edit[0], edit[1], 1), backup.Rules{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func FuzzRecordRoundTrip(f *testing.F) {
	f.Add("follow", "acme", "/ipns/example.org", `{"sequence":18446744073709551615}`)
	f.Add("k", "", "export_ends", "\x00\n\u2028\"export_ends\":1}")
	f.Fuzz(func(t *testing.T, kind, namespace, name, value string) {
		want := []state.Record{{RecordKey: state.RecordKey{Kind: kind, Namespace: namespace, Name: name}, Value: value}}
		if want[0].Validate() != nil {
			return
		}
		_, summary, err := readClaims(exportRecords(t, backup.Tenants{Records: want}), backup.Rules{})
		if err != nil || !slices.Equal(summary.Tenants.Records, want) {
			t.Errorf("read %#v, %v", summary.Tenants.Records, err)
		}
	})
}

package importer

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
)

func servedOn(day string) backup.Record {
	return recordOf(managed.TrafficKind, "acme", "2030-01", `{"days":{"`+day+`":[1,0,0]}}`)
}

func TestReplaceRefusesAFileWithOnlyTraffic(t *testing.T) {
	var file bytes.Buffer
	w := backup.NewWriter(&file)
	if err := errors.Join(w.WriteRecord(acme(0)), w.WriteRecord(servedOn("1")), w.End()); err != nil {
		t.Fatal(err)
	}
	options := Options{Replace: true, Log: io.Discard, Rules: backup.Rules{Memory: backup.NewMemory()}}
	if err := New(bytes.NewReader(file.Bytes()), options).Check(); err == nil || !strings.Contains(err.Error(), "has no pins") {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestRestoreMergesAMonthOfTraffic(t *testing.T) {
	for day, want := range map[string]string{"1": "", "20": managed.TrafficKind} {
		cluster := liveCluster{has: []backup.Record{acme(0), servedOn(day)}, history: History{Complete: true}}
		if got := cluster.outcomeOf(t, []backup.Record{acme(0), servedOn("1")}, Options{Snapshot: true}); got != want {
			t.Errorf("a cluster with traffic on day %s is sent %q, want %q", day, got, want)
		}
	}
}

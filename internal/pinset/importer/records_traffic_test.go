package importer

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
)

func servedOn(day string) backup.Record {
	return recordOf(managed.TrafficKind, "acme", "2030-01", `{"days":{"`+day+`":[1,0,0]}}`)
}

func TestRestoreMergesAMonthOfTraffic(t *testing.T) {
	for day, want := range map[string]string{"1": "", "20": managed.TrafficKind} {
		cluster := liveCluster{has: []backup.Record{acme(0), servedOn(day)}, history: History{Complete: true}}
		if got := cluster.outcomeOf(t, []backup.Record{acme(0), servedOn("1")}, Options{Snapshot: true}); got != want {
			t.Errorf("a cluster with traffic on day %s is sent %q, want %q", day, got, want)
		}
	}
}

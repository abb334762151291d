package show

import (
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestAlertsOfTheClusterAreNotThoseOfTheLeader(t *testing.T) {
	ids := []api.ID{{PeerName: "a", Role: "leader", Alerts: []string{api.AlertStuck, api.AlertDiskLow}}, {PeerName: "b"}}
	var table, piped, line strings.Builder
	if err := PeerTable(&Screen{Out: &table, Columns: func() int { return 80 }}, ids, false); err != nil {
		t.Fatal(err)
	}
	if got := table.String(); !strings.Contains(got, "ALERTS: disk_low\n") || !strings.HasSuffix(got, "\nCLUSTER ALERTS: stuck\n") || strings.Count(got, "stuck") != 1 {
		t.Errorf("on a terminal:\n%s", got)
	}
	if err := PeerTable(&Screen{Out: &piped}, ids, false); err != nil {
		t.Fatal(err)
	}
	if got := piped.String(); !strings.Contains(got, "ALERTS: disk_low; CLUSTER ALERTS: stuck\n") || strings.Count(got, "\n") != 3 {
		t.Errorf("in a pipe:\n%s", got)
	}
	if ID(&line, ids[0]); !strings.Contains(line.String(), "| ALERTS: disk_low | CLUSTER ALERTS: stuck") {
		t.Errorf("one peer: %s", &line)
	}
}

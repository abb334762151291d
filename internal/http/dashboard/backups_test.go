package dashboard

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestBackupsPage(t *testing.T) {
	f := newFixture(t)
	f.routes["GET /backup/status"] = respond(api.BackupStatus{})
	if p := f.get("/ui/backups"); p.Code != http.StatusOK || !p.has("No schedule") || p.has("Back up now") {
		t.Errorf("without a schedule: status %d\n%s", p.Code, p.Body)
	}
	f.routes["GET /backup/status"] = respond(api.BackupStatus{Overdue: true, Error: "the target is full", PruneError: "access denied",
		Schedule: &api.BackupSchedule{Target: "/mnt/backup", EverySeconds: 3600, Keep: api.BackupRetention{Last: 2, Daily: 7}},
		Last:     &api.BackupSnapshot{ID: "0123", Pins: 9, Incomplete: 2, Secrets: 3},
		Running:  &api.BackupRun{Peer: testPeer(0), Started: time.Now(), Pins: 4, Bytes: 2048}})
	p := f.get("/ui/backups")
	for _, want := range []string{"overdue", "the target is full", "access denied", "/mnt/backup", "last 2, daily 7", "2 incomplete", "3 omitted", "2.0 KiB", "4 pins", "Never"} {
		if !p.has(want) {
			t.Errorf("%q is missing from\n%s", want, p.Body)
		}
	}
	if p := f.post("/ui/backups/run", nil); p.Code != http.StatusSeeOther || !slices.Contains(f.calls, "POST /backup/schedule/run") {
		t.Errorf("status %d after the calls %q", p.Code, f.calls)
	}
}

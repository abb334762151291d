package show

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
)

func TestSuccessNamesItsIncompletePins(t *testing.T) {
	last := api.BackupSnapshot{Pins: 5, Incomplete: 2, Finished: time.Now()}
	for success, want := range map[time.Time]bool{last.Finished: true, last.Finished.Add(-time.Hour): false} {
		var out strings.Builder
		BackupStatus(&out, api.BackupStatus{Schedule: &api.BackupSchedule{}, Last: &last, LastSuccess: success})
		if strings.Contains(out.String(), "except for 2 incomplete pins") != want {
			t.Errorf("got %s", &out)
		}
	}
}

func TestArchivedPinInTheTrash(t *testing.T) {
	for trashed, want := range map[bool]string{false: "| acme | video\n", true: "| acme | video | in the trash\n"} {
		var out strings.Builder
		if ArchivedPin(&out, archive.Pin{Namespace: "acme", Name: "video", Trashed: trashed}); !strings.HasSuffix(out.String(), want) {
			t.Errorf("got %q, want it to end in %q", out.String(), want)
		}
	}
}

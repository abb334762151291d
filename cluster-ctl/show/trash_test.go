package show

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

func TestPendingTrashEntry(t *testing.T) {
	for pending, want := range map[bool]string{false: "| 50 B |", true: "| pending |"} {
		entry := trash.Hide(api.Claim{Namespace: "acme", Bytes: 50, Pending: pending}, time.Unix(1, 0), time.Unix(2, 0), "")
		var out strings.Builder
		if TrashEntry(&out, trash.Describe(entry)); !strings.Contains(out.String(), want) {
			t.Errorf("got %q, want it to contain %q", out.String(), want)
		}
	}
}

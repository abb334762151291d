package show

import (
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/archive"
)

func TestArchivedPinInTheTrash(t *testing.T) {
	for trashed, want := range map[bool]string{false: "| acme | video\n", true: "| acme | video | in the trash\n"} {
		var out strings.Builder
		if ArchivedPin(&out, archive.Pin{Namespace: "acme", Name: "video", Trashed: trashed}); !strings.HasSuffix(out.String(), want) {
			t.Errorf("got %q, want it to end in %q", out.String(), want)
		}
	}
}

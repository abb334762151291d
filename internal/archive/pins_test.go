package archive

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

func TestTrashEntriesAreMarked(t *testing.T) {
	t.Parallel()
	c, a := newCluster(1), open(t, newMemory())
	c.pin(c.leaf(10), -1)
	root := api.NewCid(c.leaf(10))
	c.absent[root.Cid] = api.CodeNotFound
	claim := api.Claim{Namespace: "acme", ID: api.ClaimID{Cid: root}}
	c.claims = []backup.Record{{Pin: api.Pin{Cid: root}, Claims: []api.Claim{trash.Hide(claim, time.Unix(1, 0), time.Unix(2, 0), ""), claim}}}
	snapshot := run(t, a, c)
	for onlyIncomplete, want := range map[bool][]bool{false: {false, true, false}, true: {true, false}} {
		var got []bool
		for pin, err := range a.Pins(t.Context(), snapshot, onlyIncomplete) {
			check(t, err)
			got = append(got, pin.Trashed)
		}
		if !slices.Equal(got, want) {
			t.Errorf("the marks are %v, want %v", got, want)
		}
	}
}

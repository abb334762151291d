package claims

import (
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// The leader gives the target of a removed name its expiry later. A forced unpin need not wait for that.
func TestTargetOfARemovedNameIsRemovable(t *testing.T) {
	log := recordtest.NewLog(t)
	names := records.Kind[managed.Name]{Name: nameRecordKind}.In(log.Table())
	target := []api.Claim{{Namespace: api.DefaultNamespace, ID: api.ClaimID{Key: "name" + strings.Repeat("0", 24)},
		Options: api.PinOptions{Metadata: map[string]string{nameMetadataKey: "key"}}}}
	for _, removed := range []bool{false, true} {
		if err := names.Set(caller.Self(t.Context()), api.DefaultNamespace, "key", managed.Name{Removed: removed}); err != nil {
			t.Fatal(err)
		}
		for _, force := range []bool{false, true} {
			if got := len(Removable(log.Pinset, target, force)) == 1; got != (removed && force) {
				t.Errorf("removed %t, force %t: removable is %t", removed, force, got)
			}
		}
	}
}

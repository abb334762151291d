package naming

import (
	"math"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// INV-NAME: a restored name passes the sequences that the original used after the backup.
func TestResumePassesLaterSequences(t *testing.T) {
	began := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, first := range []uint64{0, 7, 1 << 60, math.MaxUint64 - 1e6} {
		original := record{Created: began, Lifetime: time.Hour}
		if err := original.publish(api.NamePublish{NameTarget: api.NameTarget{Path: "/ipns/a.example"}, Sequence: first}, began); err != nil {
			t.Fatal(err)
		}
		restored, now := original, began
		for range 1000 {
			now = now.Add(2 * time.Millisecond)
			if err := original.advance(0, now); err != nil {
				t.Fatal(err)
			}
		}
		now = now.Add(2 * time.Hour)
		if err := restored.resume(now); err != nil || restored.Sequence <= original.Sequence || !restored.Expires.After(now) {
			t.Errorf("from %d: the original reached %d, and the restored name has %d until %s: %v", first, original.Sequence, restored.Sequence, restored.Expires, err)
		}
	}
}

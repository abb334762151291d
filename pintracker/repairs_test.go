package pintracker

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A loss that is repaired between two reports to the leader still raises an alert.
func TestFastRepairIsReported(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		a := nthCid(1)
		lost := map[string]bool{}
		r.lostBlocks(lost)
		r.source.pin(a, api.ModeRecursive, "", self)
		r.start()
		defer r.stop()
		settle()
		lost[a.KeyString()] = true
		if _, err := r.tracker.Recover(a); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		synctest.Wait()
		r.want(a, api.StatusPinned)
		if message := r.condition(api.AlertPinsLost); !strings.Contains(message, "repaired") || !strings.Contains(message, a.String()) {
			t.Errorf("after the repair the condition is %q", message)
		}
		time.Sleep(time.Minute)
		if message := r.tracker.Conditions(); len(message) > 0 {
			t.Errorf("a minute later the conditions are %+v", message)
		}
	})
}

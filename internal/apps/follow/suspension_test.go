package follow

import (
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func (w *world) Namespace(name string) (namespace api.Namespace, exists bool) {
	w.locked(func() { namespace = api.Namespace{Name: name, Suspension: w.suspension} })
	return namespace, true
}

func TestSuspensionPausesFollows(t *testing.T) {
	following(t, 1, func(t *testing.T, w *world) {
		w.locked(func() { w.suspension.Reason = "unpaid" })
		w.publish(6, pathOf("b"))
		if f := w.after(2*alertAfter, w.name, api.FollowFailing, "a"); !strings.Contains(f.LastError, "suspended") {
			t.Errorf("last error %q", f.LastError)
		}
		if alerts := w.leader.Conditions(); len(alerts) > 0 {
			t.Errorf("alerts %v", alerts)
		}
		w.locked(func() { w.suspension.Reason = "" })
		w.after(2*maxPoll, w.name, api.FollowCurrent, "b")
	})
}

package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestAlertsResolved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, 0, nil)
		f.have(1, factors(1, 2), 1, 2)
		f.have(2, factors(1, 2), 1, 2)
		f.makeUnfetchable(1)
		time.Sleep(2 * time.Minute)
		expect := func(when string, stuck, replicas bool) {
			t.Helper()
			for alert, want := range map[string]bool{api.AlertStuck: stuck, api.AlertReplicas: replicas, api.AlertFollow: false} {
				if got := f.cluster.duties.Resolved(t.Context(), alert); got != want {
					t.Errorf("%s: %s is resolved: %t", when, alert, got)
				}
			}
		}
		expect("no peer has reported to this leader", false, false)
		for i := range 3 {
			f.change(i, func(view *api.PeerView) { view.Report.Wall = time.Now() })
		}
		expect("a pin has no copy", false, true)
		if _, err := f.cluster.Unpin(t.Context(), api.UnpinRequest{Cid: testCid(1)}); err != nil {
			t.Fatal(err)
		}
		expect("it is unpinned", true, true)
		f.down(2)
		expect("a peer is down", false, false)
	})
}

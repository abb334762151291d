package health

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestReportedNotices(t *testing.T) {
	view := api.PeerView{State: api.PeerUp, Report: api.PeerReport{Peer: "b", Notices: []api.Condition{{Name: api.AlertUnannounced}}}}
	expect := func(want string) {
		t.Helper()
		if got := new(Health).conditionsOf(view); len(got) != 1 || got[0].Name != want {
			t.Errorf("got %+v, want only %s", got, want)
		}
	}
	expect(api.AlertUnannounced)
	view.Report.Conditions = []api.Condition{{Name: api.AlertNoPublicPeers}}
	expect(api.AlertNoPublicPeers)
	view.State = api.PeerDown
	expect(api.AlertPing)
}

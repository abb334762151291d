package dashboard

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestLeaderIsNotBlamedForAlertsOfTheCluster(t *testing.T) {
	f := newFixture(t)
	f.routes["GET /peers"] = respondAll(api.ID{ID: testPeer(0), State: api.PeerUp, Role: "leader", Alerts: []string{api.AlertDiskLow, api.AlertStuck}})
	f.routes["GET /health/alerts"] = respond([]api.Alert{{Name: api.AlertDiskLow, Peer: testPeer(0), Message: "the disk low mark is reached"},
		{Name: api.AlertStuck, Peer: testPeer(0), Message: "a pin is stuck"}})
	for _, link := range []string{"/ui/peers", "/ui/peers/" + testPeer(0).String()} {
		if p := f.get(link); !p.has("disk low") || p.has("stuck") {
			t.Errorf("%s:\n%s", link, p.Body)
		}
	}
}

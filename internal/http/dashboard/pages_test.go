package dashboard

import (
	"net/http"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestDrainPreviewWarnsOfRefusal(t *testing.T) {
	holders := []peer.ID{testPeer(0), testPeer(1), testPeer(2)}
	for _, test := range []struct {
		minimum int
		third   api.PeerState
		want    string
	}{
		{3, api.PeerUp, "will be refused: it would leave 2 pins below"},
		{2, api.PeerDown, "may be refused"},
		{2, api.PeerUp, ""},
		{api.Everywhere, api.PeerUp, ""},
	} {
		f := newFixture(t)
		pin := api.Pin{Cid: testCid(0), Type: api.TypeData, Allocations: holders,
			PinOptions: api.PinOptions{Mode: api.ModeRecursive, ReplicationFactorMin: test.minimum, ReplicationFactorMax: test.minimum}}
		f.routes["GET /allocations"] = respondAll(pin, pin)
		f.routes["GET /peers"] = respondAll(api.ID{ID: holders[0], State: api.PeerUp}, api.ID{ID: holders[1], State: api.PeerUp},
			api.ID{ID: holders[2], State: test.third})
		p := f.get("/ui/peers/" + holders[0].String() + "/drain")
		if p.Code != http.StatusOK || !p.has(test.want) || p.has("refused") != (test.want != "") {
			t.Errorf("%+v: status %d\n%s", test, p.Code, p.Body)
		}
	}
}

func TestPinsOfAllNamespacesHaveTheirNames(t *testing.T) {
	f := newFixture(t)
	shared := api.Pin{Cid: testCid(0), Type: api.TypeData, Namespace: "acme", PinOptions: api.PinOptions{Mode: api.ModeRecursive}}
	named := shared
	named.Name = "invoices"
	f.routes["GET /sorted-pins"], f.routes["GET /allocations/{cid}"] = respondAll(api.SortedPin{Pin: shared}), respond(named)
	if p := f.get("/ui/pins"); !p.has("invoices") || p.has("Unnamed") || f.calls[len(f.calls)-2] != "GET /allocations/"+shared.Cid.String()+"?namespace=acme" {
		t.Errorf("the calls are %q\n%s", f.calls, p.Body)
	}
	f.routes["GET /allocations/{cid}"] = refuse(api.CodeNotFound, "not pinned")
	if p := f.get("/ui/pins"); !p.has("Name unknown") {
		t.Errorf("a name that cannot be read:\n%s", p.Body)
	}
	f.routes["GET /sorted-pins"] = respondAll[api.SortedPin]()
	for query, hint := range map[string]bool{"q=inv": false, "q=inv&by=name": true, "q=inv&by=name&namespace=acme": false} {
		if p := f.get("/ui/pins?" + query); p.has("choose its namespace") != hint || !p.has("No pin matches") {
			t.Errorf("%s:\n%s", query, p.Body)
		}
	}
}

func TestOverviewWithoutQuorumShowsNoCounts(t *testing.T) {
	f := newFixture(t)
	replicas := api.ReplicaCounts{Allocated: 829, Unavailable: 829}
	f.routes["GET /overview"] = respond(api.Overview{Replicas: replicas,
		Peers: []api.PeerOverview{{ID: testPeer(0), State: api.PeerUnknown, Role: "voter", Replicas: replicas}}})
	if p := f.get("/ui/"); p.Code != http.StatusOK || p.has(`id="replicas-pinned"`) || p.has("0 of 829") || p.has("is not fetching") {
		t.Errorf("status %d\n%s", p.Code, p.Body)
	}
}

package dashboard

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestPageOfACodedPin(t *testing.T) {
	f := newFixture(t)
	pin := api.Pin{Cid: testCid(0), MaxDepth: -1, PinOptions: api.PinOptions{Mode: api.ModeRecursive},
		Sharding: &api.Sharding{State: api.ShardsStored, Erasure: "4+2"}}
	f.routes["GET /allocations/{cid}"] = respond(pin)
	f.routes["GET /pins/{cid}/explain"] = respond(api.Explanation{Pin: pin, Peers: []api.PeerReason{
		{Peer: testPeer(0), Allocated: true, Status: api.PinInfoShort{Status: api.StatusPinned}},
		{Peer: testPeer(1), Allocated: true, Status: api.PinInfoShort{Status: api.StatusPinQueued}}}})
	if p := f.get("/ui/pins/" + pin.Cid.String() + "?namespace=acme"); !p.has("4+2: any 4 of the 6 shards") || !p.has("degraded") || !p.has("no whole copy") {
		t.Errorf("%s", p.Body)
	}
}

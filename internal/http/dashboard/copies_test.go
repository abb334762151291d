package dashboard

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestListShowsOnlyRealCopies(t *testing.T) {
	stored := func(code api.Erasure, survives int) *api.ShardStatus {
		return &api.ShardStatus{Sharding: api.Sharding{State: api.ShardsStored, Erasure: code}, Survives: survives}
	}
	for _, test := range []struct {
		status api.TrackerStatus
		shards *api.ShardStatus
		want   string
	}{
		{api.StatusPinned, nil, "2 of 2"},
		{api.StatusPinning, nil, "0 of 2"},
		{api.StatusClusterError, nil, "0 of 2"},
		{api.StatusPinned, stored("", 1), "2 of 2<small>in shards</small>"},
		{api.StatusPinned, stored("2+1", 1), "2&#43;1 code<small>survives 1 failure</small>"},
		{api.StatusPinned, stored("2+1", 0), "2&#43;1 code<small>survives no failure</small>"},
		{api.StatusPinError, stored("2+1", -1), "2&#43;1 code<small>unreadable</small>"},
		{api.StatusPinned, &api.ShardStatus{Sharding: api.Sharding{State: api.ShardsSplitting, Erasure: "2+1"}}, "2 of 2"},
	} {
		f, report := newFixture(t), api.PinInfoShort{Status: test.status}
		f.routes["GET /pins"] = respondAll(api.GlobalPinInfo{Cid: testCid(0), Sharding: test.shards,
			PeerMap: map[string]api.PinInfoShort{testPeer(0).String(): report, testPeer(1).String(): report}})
		if p := f.get("/ui/pins?namespace=acme"); !p.has(">" + test.want + "</div>") {
			t.Errorf("the list lacks %s", test.want)
		}
	}
}

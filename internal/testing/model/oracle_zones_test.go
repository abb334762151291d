package model

import (
	"maps"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestClaimExcusesOnlyItsOwnPin(t *testing.T) {
	peers := []Peer{{Number: 0, ID: "a"}, {Number: 1, ID: "b"}, {Number: 2, ID: "c"}}
	on := func(status api.TrackerStatus, holders ...Peer) api.GlobalPinInfo {
		info := api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{}}
		for _, p := range holders {
			info.Allocations, info.PeerMap[p.ID.String()] = append(info.Allocations, p.ID), api.PinInfoShort{Status: status}
		}
		return info
	}
	stored := func(form string, survives int) claim {
		return claim{source: complete, forms: formNamed(form), survives: survives}
	}
	inShards := on(api.StatusPinned, peers...)
	inShards.Sharding = &api.ShardStatus{}
	for name, test := range map[string]struct {
		claim  claim
		status api.GlobalPinInfo
		want   map[string]uint64
	}{
		"two copies":           {stored("whole", 1), on(api.StatusPinned, peers[1]), nil},
		"one copy":             {stored("whole", 0), on(api.StatusPinned, peers[1]), map[string]uint64{"zone1": 1}},
		"one copy, but spread": {stored("whole", 0), on(api.StatusPinned, peers...), nil},
		"lost":                 {claim{forms: whole, survives: 1}, on(api.StatusPinError, peers[1]), nil},
		"code that fits":       {stored("2+1", 1), inShards, nil},
		"wider code":           {stored("3+1", 1), inShards, map[string]uint64{"zone0": 1, "zone1": 1, "zone2": 1}},
	} {
		r := &run{Setup: Setup{Zones: 3}, live: peers, promises: &promises{claims: map[claimID]claim{
			{namespace: "a", item: "x"}: test.claim, {namespace: "b", item: "x"}: test.claim, {namespace: "a", item: "y"}: stored("whole", 1)}}}
		if got := r.excusedPins(func(pinID) api.GlobalPinInfo { return test.status }); !maps.Equal(got, test.want) {
			t.Errorf("%s: excused %v, want %v", name, got, test.want)
		}
	}
}

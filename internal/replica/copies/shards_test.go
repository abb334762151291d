package copies

import (
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// spelled returns a pin with one letter per peer: complete, fetching, error, unreachable, or - for no holder.
func spelled(letters string) Summary {
	statuses := map[rune]api.TrackerStatus{'c': api.StatusPinned, 'f': api.StatusPinning, 'e': api.StatusPinError, 'u': api.StatusClusterError}
	pin := api.Pin{Cid: api.NewCid(cid.MustParse("bafkqaaa")), PinOptions: api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2}}
	info := pin.GlobalInfo()
	for i, letter := range letters {
		if id := peer.ID(rune('A' + i)); letter != '-' {
			pin.Allocations = append(pin.Allocations, id)
			info.PeerMap[id.String()] = api.PinInfoShort{PeerName: string(id), Status: statuses[letter]}
		}
	}
	return Of(pin, info)
}

func TestShardsLimitTheCopies(t *testing.T) {
	for _, tc := range []struct {
		state              api.ShardingState
		root, shards       string
		complete, survives int
		service            api.ServiceStatus
		problem            string
	}{
		{api.ShardsStored, "cc", "cc --cc", 2, 1, api.ServicePinned, ""},
		{api.ShardsStored, "cc", "cc --cf", 1, 0, api.ServicePinning, "shard bafkqaaa has only 1 complete copy; D: pinning"},
		{api.ShardsStored, "cc", "cc --uu", 0, -1, api.ServiceQueued, "is unavailable; C: cluster_error; D:"},
		{api.ShardsStored, "ee", "cc eeuu", 0, -1, api.ServiceQueued, "is unavailable"},
		{api.ShardsStored, "cc", "ee --uu", 0, -1, api.ServiceFailed, "is unavailable; A:"},
		{api.ShardsStored, "cc", "cc", 0, -1, api.ServiceFailed, "lacks 1 of its 2 shards"},
		{api.ShardsStored, "ee", "cc cc", 0, 1, api.ServiceQueued, "the shards keep"},
		{api.ShardsJoining, "ee", "cc cc", 0, 1, api.ServiceQueued, "the shards keep"},
		{api.ShardsJoining, "cf", "-cc --cc", 2, 2, api.ServicePinned, ""},
		{api.ShardsJoining, "cf", "cc --cc", 2, 1, api.ServicePinned, ""},
		{api.ShardsJoining, "cf", "cu --cc", 1, 0, api.ServicePinning, ""},
		{api.ShardsJoining, "ff", "cc --cu", 1, 0, api.ServicePinning, ""},
		{api.ShardsJoining, "ff", "cc", 0, -1, api.ServicePinning, ""},
		{api.ShardsSplitting, "cc", "--uu", 2, 1, api.ServicePinned, ""},
		{api.ShardsBuilding, "cc", "cc", 0, -1, api.ServicePinning, ""},
		{api.ShardsBuilding, "ee", "", 0, -1, api.ServiceFailed, ""},
	} {
		root, sharding := spelled(tc.root), api.Sharding{State: tc.state}
		if sharding.Complete() {
			sharding.Shards = 2
		}
		for _, order := range []func([]string){func([]string) {}, slices.Reverse[[]string]} {
			shards, all := NewShards(sharding, root.Info()), strings.Fields(tc.shards)
			order(all)
			for _, letters := range all {
				shards.Add(spelled(letters))
			}
			got := Of(root.Pin, shards.Apply(root.Info()))
			if status := got.Info().Sharding; got.Complete != tc.complete || status.Survives != tc.survives || got.Service() != tc.service ||
				!strings.Contains(got.Problem(), tc.problem) {
				t.Errorf("%+v: %d complete, %s, %q, %+v", tc, got.Complete, got.Service(), got.Problem(), status)
			}
		}
	}
}

func TestPeersWithoutTheRootShowTheirShards(t *testing.T) {
	info := spelled("cc").Info()
	other := peer.ID("C").String()
	info.PeerMap[other] = api.PinInfoShort{Status: api.StatusRemote}
	shards := NewShards(api.Sharding{State: api.ShardsStored, Shards: 2}, info)
	shards.Add(spelled("c-c"))
	shards.Add(spelled("-cc"))
	if got := shards.Apply(info).PeerMap; got[other].Shards != 2 || got[other].Status != api.StatusRemote || got[peer.ID("A").String()].Shards != 1 {
		t.Errorf("%+v", got)
	}
}

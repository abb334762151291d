package gc

import (
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/state"
)

func TestWhatEachFormKeeps(t *testing.T) {
	whole := []string{"a", "b"}
	for name, test := range map[string]struct {
		form   api.ShardingState
		shards *api.ShardStatus
		want   []string
	}{
		"building":  {api.ShardsBuilding, nil, whole},
		"splitting": {api.ShardsSplitting, nil, whole},
		"joining":   {api.ShardsJoining, nil, whole},
		"sharded":   {api.ShardsStored, &api.ShardStatus{}, []string{"root of a"}},
		"degraded":  {api.ShardsStored, &api.ShardStatus{Degraded: 1}, append(whole, "root of a")},
		"lost":      {api.ShardsStored, &api.ShardStatus{Unavailable: 1}, append(whole, "root of a")},
		"unknown":   {api.ShardsStored, nil, append(whole, "root of a")},
	} {
		t.Run(name, func(t *testing.T) {
			w, form, want := newWorld(t), test.form, test.want
			w.shards, w.free = test.shards, 100<<30
			for name, holder := range map[string]peer.ID{"a": self(), "b": other()} {
				w.pin(name, holder)
				w.whole[name] = true
				pin, _, _ := w.pinset.Get(cidOf(name).Cid)
				to := &api.Sharding{State: form, Layout: strings.Repeat(name, 26), ShardSize: api.MinShardSize, Shards: 1, Blocks: 2, Bytes: 3}
				w.apply(state.PinCommand{At: time.Now(), Expect: pin.Revision, Pin: pin, Sharding: &state.ShardingChange{To: to}}.Encode())
			}
			w.expect(w.list(), want...)
		})
	}
}

func TestOnlyTheBuilderDelaysGC(t *testing.T) {
	pin := api.Pin{Allocations: []peer.ID{self(), other()}, Sharding: &api.Sharding{State: api.ShardsBuilding}}
	for reason, stalled := range map[api.PinReason]bool{api.ReasonNoProviders: true, api.ReasonDiskFull: true, api.ReasonInternal: false} {
		info := api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{
			self().String():  {Status: api.StatusPinError, Reason: reason, AttemptCount: unplacedAttempts, Timestamp: time.Now(), NextAttempt: new(time.Now())},
			other().String(): {Status: api.StatusPinning},
		}}
		var e entry
		if (&stallChecker{allUp: time.Hour}).update(&e, pin, copies.In(info)); e.stalled != stalled {
			t.Errorf("%s: stalled is %v: %s", reason, e.stalled, e.why)
		}
	}
}

// One peer that is full for a moment must not cost a build the unpinned blocks on all peers (INV-LINKED).
func TestBuildOutlastsABriefLackOfSpace(t *testing.T) {
	pin := api.Pin{Allocations: []peer.ID{self()}, Sharding: &api.Sharding{State: api.ShardsBuilding}}
	for _, reason := range []api.PinReason{api.ReasonDiskFull, api.ReasonNotEnoughPeers} {
		for attempts, stalled := range map[int]bool{1: false, 4: false, 5: true} {
			info := api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{
				self().String(): {Status: api.StatusPinError, Reason: reason, AttemptCount: attempts, NextAttempt: new(time.Now())},
			}}
			var e entry
			if (&stallChecker{allUp: time.Hour}).update(&e, pin, copies.In(info)); e.stalled != stalled || e.failed {
				t.Errorf("%s, %d attempts: stalled is %t, failed is %t", reason, attempts, e.stalled, e.failed)
			}
		}
	}
}

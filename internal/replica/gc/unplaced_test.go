package gc

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/state"
)

// striped is a world whose members each report one status for all that is allocated to them.
type striped struct {
	*world
	members map[peer.ID]api.PinInfoShort
}

func (s striped) StatusOf(_ context.Context, pins []api.Pin, query api.StatusQuery) (out []api.GlobalPinInfo) {
	for _, pin := range pins {
		info := pin.GlobalInfo()
		for id, status := range s.members {
			if !pin.AllocatedTo(id) {
				status = api.PinInfoShort{Status: api.StatusRemote}
			}
			if !query.Local || id == self() {
				info.PeerMap[id.String()] = status
			}
		}
		out = append(out, info)
	}
	return out
}

func (s striped) view() (views []api.PeerView) {
	for id := range s.members {
		views = append(views, api.PeerView{Report: api.PeerReport{Peer: id}, State: api.PeerUp})
	}
	return views
}

// addStripe adds a pin with one 2+1 stripe, whose shards have these holders.
func (s striped) addStripe(holders ...[]peer.ID) {
	id, stripe := strings.Repeat("a", 26), &api.Stripe{Erasure: "2+1", Shards: []api.Cid{cidOf("1"), cidOf("2"), cidOf("3")}}
	options := api.PinOptions{Mode: api.ModeRecursive, ReplicationFactorMin: 1, ReplicationFactorMax: 1}
	command := state.StripeCommand{At: time.Now()}
	for i, c := range stripe.Shards {
		command.Shards = append(command.Shards,
			api.Pin{Cid: c, Type: api.TypeData, MaxDepth: -1, Allocations: holders[i][:1], ShardOf: id, Stripe: stripe, PinOptions: options})
	}
	s.apply(command.Encode())
	s.pin("root", self(), other())
	root, _, _ := s.pinset.Get(cidOf("root").Cid)
	to := &api.Sharding{State: api.ShardsStored, Layout: id, Erasure: "2+1", Verified: true, ShardSize: api.MinShardSize, Shards: 3, Blocks: 2, Bytes: 3}
	s.apply(state.PinCommand{At: time.Now(), Expect: root.Revision, Pin: root, Sharding: &state.ShardingChange{To: to}}.Encode())
	for i, c := range stripe.Shards {
		if shard, _, _ := s.pinset.Get(c.Cid); !slices.Equal(shard.Allocations, holders[i]) {
			shard.Allocations = holders[i]
			s.apply(state.PinCommand{At: time.Now(), Expect: shard.Revision, Pin: shard}.Encode())
		}
	}
}

// The first shard was on a removed peer, and too few others are complete to rebuild it (INV-LINKED).
func TestShardOfARemovedPeer(t *testing.T) {
	type members = map[peer.ID]api.PinInfoShort
	pinned, silent := api.PinInfoShort{Status: api.StatusPinned}, api.PinInfoShort{Status: api.StatusClusterError}
	lost := api.PinInfoShort{Status: api.StatusPinError, Reason: api.ReasonIncomplete, AttemptCount: 5}
	one, two := []peer.ID{other()}, []peer.ID{other(), third()}
	for name, test := range map[string]struct {
		members members
		last    []peer.ID // the holders of the last shard; this peer has the second
		stalled bool
	}{
		"no spare peer":            {members{self(): pinned, other(): lost}, one, true},
		"a sibling took the spare": {members{self(): pinned, other(): lost, third(): lost}, two, true},
		"a spare peer":             {members{self(): pinned, other(): lost, third(): lost}, one, false},
		"a sibling can spare one":  {members{self(): lost, other(): lost, third(): pinned}, two, false},
		"a silent sibling":         {members{self(): pinned, other(): silent}, one, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := striped{newWorld(t), test.members}
			s.setFree(100 << 30)
			s.addStripe([]peer.ID{peer.ID(hash("removed"))}, []peer.ID{self()}, test.last)
			guard := NewGuard(GuardDeps{Pinset: s.pinset, Tracker: s.here, Cluster: s, Node: s.world, View: s.view, self: self(),
				Logger: slog.New(slog.DiscardHandler)})
			proceed, err := guard.Await(t.Context())
			if shard := guard.incomplete.pins[cidOf("1").Cid]; proceed != test.stalled || shard == nil || shard.stalled != test.stalled {
				t.Errorf("%s: the GC proceeds: %t (%v); the shard is %+v", name, proceed, err, shard)
			}
		})
	}
}

// Repair may find no peer for a pin until GC has freed space.
func TestPinWithoutHolderYieldsToAFullDisk(t *testing.T) {
	reports := copies.In(api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{self().String(): {Status: api.StatusRemote}}})
	for _, short := range []bool{false, true} {
		var e entry
		if (&stallChecker{allUp: time.Hour, short: short}).update(&e, api.Pin{Allocations: []peer.ID{other()}}, reports); e.stalled != short {
			t.Errorf("the disk is full: %t, but stalled is %t: %s", short, e.stalled, e.why)
		}
	}
}

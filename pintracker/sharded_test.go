package pintracker

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

func pinIn(n int, state api.ShardingState) api.Pin {
	return api.Pin{Cid: api.NewCid(nthCid(n)), PinOptions: api.PinOptions{Mode: api.ModeRecursive}, Allocations: []peer.ID{self},
		Timestamp: time.Now(), Sharding: &api.Sharding{State: state, Layout: "layout"}}
}

func TestShardedPinStoresOnlyItsRoot(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.node.missing = func(pin api.Pin) cid.Cid {
			if pin.Mode != api.ModeDirect {
				return nthCid(1)
			}
			return cid.Undef
		}
		r.startWithLimits()
		pin := pinIn(0, api.ShardsStored)
		r.source.set(pin)
		settle()
		r.stop()
		r.start()
		defer r.stop()
		settle()
		if info := r.all(api.StatusQuery{})[0]; info.Status != api.StatusPinned || info.Form != "layout" || info.Bytes != 100 {
			t.Errorf("status is %+v", info)
		}
		if held := r.tracker.Held().All(); held != (api.Amount{Pins: 1}) {
			t.Errorf("holds %+v", held)
		}
		if _, complete, _ := r.tracker.reconciler.basePinSize(pin.Cid); complete {
			t.Error("a root is a base for updates")
		}
		if lost, err := r.tracker.Recover(pin.Cid.Cid); lost || err != nil || r.node.fetches(pin.Cid.Cid) != 1 {
			t.Errorf("lost: %v, %v, after %d fetches", lost, err, r.node.fetches(pin.Cid.Cid))
		}
	})
}

// The peer crashes as the node replaces the whole copy, and returns when the pin is being joined again.
func TestCrashDuringConversion(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		disk := vfs.NewCrashableMem()
		var crashed *vfs.MemFS
		r.node.pinErr = func(pin api.Pin) error {
			if pin.RootOnly() {
				crashed = disk.CrashClone(vfs.CrashCloneCfg{})
			}
			return nil
		}
		r.fs = disk
		r.start()
		r.source.set(pinIn(0, api.ShardsSplitting))
		time.Sleep(2 * syncDelay)
		r.source.set(pinIn(0, api.ShardsStored))
		settle()
		r.stop()
		joining := pinIn(0, api.ShardsJoining)
		joining.MaxSize = 1
		r.source.set(joining)
		r.node.fetch = func(ctx context.Context, pin api.Pin, _ func(_, _ uint64)) error {
			if pin.MaxSize != 0 {
				t.Error("content that was complete is subject to its max-size")
			}
			return takeTime(ctx, time.Minute)
		}
		r.fs = crashed
		r.start()
		defer r.stop()
		settle()
		r.want(nthCid(0), api.StatusPinning)
		time.Sleep(time.Minute)
		r.want(nthCid(0), api.StatusPinned)
	})
}

func TestBuildsLeaveTheWorkersToTheirShards(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const builds = 100
		var running atomic.Int32
		r.cfg.Workers = 2
		r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(_, _ uint64)) error {
			if pin.Form() != string(api.ShardsBuilding) {
				return nil
			}
			running.Add(1)
			defer running.Add(-1)
			for takeTime(ctx, time.Second) == nil {
				progress(0, 0)
			}
			return ctx.Err()
		}
		r.start()
		defer r.stop()
		for n := range builds {
			r.source.set(pinIn(n, api.ShardsBuilding))
		}
		time.Sleep(3 * time.Minute)
		r.source.pin(nthCid(builds), api.ModeRecursive, "", self)
		settle()
		r.want(nthCid(builds), api.StatusPinned)
		if waiting := len(r.all(api.StatusQuery{Filter: api.StatusPinning})); running.Load() != 4 || waiting != builds {
			t.Errorf("%d of %d builds run", running.Load(), waiting)
		}
		other := pinIn(builds+1, api.ShardsBuilding)
		other.Namespace = "other"
		r.source.set(other)
		if time.Sleep(10 * time.Second); running.Load() != 5 {
			t.Error("the build of another namespace waits")
		}
		for n := range builds {
			r.source.set(pinIn(n, api.ShardsStored))
		}
		time.Sleep(10 * time.Second)
		for n := range builds {
			r.want(nthCid(n), api.StatusPinned)
		}
	})
}

func TestShardsStandForADepthLimitedCopy(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		depth, _ := api.ModeOfDepth(2)
		r.source.claims = []api.Claim{pendingClaim(depth, 0), {Namespace: "b", Options: api.PinOptions{Mode: api.ModeRecursive}}}
		r.node.fetch = func(ctx context.Context, pin api.Pin, _ func(_, _ uint64)) error {
			if pin.Stored().Mode == api.ModeDirect {
				return nil
			}
			return takeTime(ctx, time.Hour)
		}
		r.start()
		defer r.stop()
		for _, state := range []api.ShardingState{api.ShardsStored, api.ShardsJoining} {
			pin := pinIn(0, state)
			pin.Claimed = true
			r.source.set(pin)
			settle()
			if have := r.status(nthCid(0)).Shallow; len(have) != 1 || have[0].Complete != pin.RootOnly() {
				t.Errorf("%s: copies are %+v", state, have)
			}
		}
	})
}

package pintracker

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestPinAndUnpin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		a, b, c := nthCid(1), nthCid(2), nthCid(3)
		r.source.pin(a, api.ModeRecursive, "before the start", self)
		r.start()
		defer r.stop()
		r.source.pin(b, api.ModeDirect, "b", self, other)
		r.source.pin(c, api.ModeRecursive, "c", other)
		settle()
		r.want(a, api.StatusPinned)
		r.want(b, api.StatusPinned)
		if info, found, err := r.tracker.Status(c); found || err != nil {
			t.Fatalf("status of another peer's pin: %+v, %v", info, err)
		}
		for _, info := range r.all(api.StatusQuery{}) {
			if want := r.node.has(info.Cid.Cid); info.Mode != want {
				t.Errorf("%s is told as %q, and pinned as %q", info.Name, info.Mode, want)
			}
		}
		if r.node.has(a) != api.ModeRecursive || r.node.has(b) != api.ModeDirect || r.node.has(c) != "" {
			t.Fatalf("the node has %v", r.node.pins)
		}
		r.source.unpin(a)
		r.source.pin(b, api.ModeDirect, "b", other) // moved away
		settle()
		if len(r.node.pins) != 0 || len(r.all(api.StatusQuery{})) != 0 {
			t.Fatalf("the node still has %v, the tracker %v", r.node.pins, r.all(api.StatusQuery{}))
		}
	})
}

func TestFailureIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		a := nthCid(1)
		r.node.fetch = func(context.Context, api.Pin, func(uint64, uint64)) error {
			return api.Errorf(api.CodeUnavailable, "nobody has it")
		}
		r.start()
		defer r.stop()
		r.source.pin(a, api.ModeRecursive, "", self)
		settle()
		info := r.want(a, api.StatusPinError)
		if info.AttemptCount != 1 || info.Error != "nobody has it" || info.NextAttempt == nil ||
			time.Until(*info.NextAttempt) < 8*time.Second || time.Until(*info.NextAttempt) > 12*time.Second {
			t.Fatalf("after a failure: %+v", info)
		}
		time.Sleep(10 * time.Hour)
		settle()
		if info := r.want(a, api.StatusPinError); info.AttemptCount < 12 || info.AttemptCount > 20 {
			t.Fatalf("after ten hours: %+v", info)
		}
		r.node.mu.Lock()
		r.node.fetch = nil
		r.node.mu.Unlock()
		time.Sleep(8 * time.Hour)
		settle()
		r.want(a, api.StatusPinned)
	})
}

// A fetch that stops halfway has the reason no progress, and incomplete if the next attempt gets no
// further, also across a restart.
func TestReasons(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		a := nthCid(1)
		var has uint64 // available blocks; written between attempts
		r.node.fetch = func(ctx context.Context, _ api.Pin, progress func(uint64, uint64)) error {
			if has > 0 {
				progress(has, 1000*has)
			}
			<-ctx.Done()
			return ctx.Err()
		}
		r.source.pin(a, api.ModeRecursive, "", self)
		r.start()
		for i, step := range []struct {
			has  uint64
			want api.PinReason
		}{
			{0, api.ReasonNoProviders}, {5, api.ReasonNoProgress}, {5, api.ReasonIncomplete}, {6, api.ReasonNoProgress}, {6, api.ReasonIncomplete},
		} {
			has = step.has
			for r.status(a).AttemptCount != i+1 || r.status(a).Status != api.StatusPinError {
				time.Sleep(time.Second)
			}
			if info := r.status(a); info.Reason != step.want || info.Blocks != step.has {
				t.Errorf("after attempt %d: %+v; want %s", i+1, info, step.want)
			}
		}
		r.stop()
		r.start()
		defer r.stop()
		if info := r.status(a); info.Reason != api.ReasonIncomplete {
			t.Errorf("after a restart: %+v", info)
		}
		if failed := r.tracker.Stats().Failed; len(failed) != 0 {
			t.Errorf("a new tracker has counted %v", failed)
		}
	})
}

// A pin that exceeds the peer's limit is retried only at the next start, when the limit may differ,
// or on request.
func TestTooLargeWaitsForAnotherLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		a := nthCid(1)
		r.node.fetch = func(_ context.Context, _ api.Pin, progress func(uint64, uint64)) error {
			progress(4, 1000)
			return api.Errorf(api.CodeTooLarge, "it has more than this peer fetches").Exceeding(api.LimitOfPeer)
		}
		r.start()
		r.source.pin(a, api.ModeRecursive, "", self)
		settle()
		if info := r.want(a, api.StatusPinError); info.ErrorCode != api.CodeTooLarge || info.Limit != api.LimitOfPeer || info.Bytes != 1000 || info.NextAttempt != nil {
			t.Errorf("got %+v", info)
		}
		time.Sleep(30 * time.Hour)
		r.stop()
		r.cfg.PinMost = 1000
		r.start()
		time.Sleep(30 * time.Hour)
		if n := r.node.fetches(a); n != 1 {
			t.Errorf("it was tried %d times with the same limit", n)
		}
		r.stop()
		r.node.fetch, r.cfg.PinMost = nil, 1001
		r.start()
		defer r.stop()
		settle()
		r.want(a, api.StatusPinned)
	})
}

// A pin that exceeds its own max-size waits until that changes, also across restarts. A running
// fetch follows the new limit.
func TestTooLargeWaitsForAnotherPin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		a := nthCid(1)
		r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(uint64, uint64)) error {
			progress(4, min(1000, uint64(pin.MaxSize)))
			time.Sleep(time.Second)
			if ctx.Err() != nil || pin.MaxSize >= 1000 {
				return ctx.Err()
			}
			return api.Errorf(api.CodeTooLarge, "it has more than it may have")
		}
		ask := func(size api.Bytes, with ...peer.ID) {
			r.source.set(api.Pin{PinOptions: api.PinOptions{MaxSize: size}, Cid: api.NewCid(a), Allocations: append(with, self), Timestamp: time.Now()})
		}
		r.start()
		ask(500)
		for range 3 {
			time.Sleep(30 * time.Hour)
			if info := r.want(a, api.StatusPinError); info.Reason != api.ReasonTooLarge || r.node.fetches(a) != 1 {
				t.Errorf("after %d attempts: %+v", r.node.fetches(a), info)
			}
			r.stop()
			r.start()
			ask(500, other) // repeated, or with another holder
		}
		defer r.stop()
		ask(600)
		time.Sleep(time.Second / 2)
		ask(1000) // the running attempt would fail
		time.Sleep(3 * time.Second)
		r.want(a, api.StatusPinned)
		if n := r.node.fetches(a); n != 3 {
			t.Errorf("it took %d attempts", n)
		}
	})
}

// A pin given up for lack of space is retried only on request.
func TestGiveUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		a, b := nthCid(1), nthCid(2)
		r.node.fetch = func(_ context.Context, _ api.Pin, progress func(uint64, uint64)) error {
			progress(4, 1000)
			return api.Errorf(api.CodeNoSpace, "the disk is full")
		}
		giveUp := func(want bool) {
			t.Helper()
			if given, err := r.tracker.GiveUp(a, "it has more than there is"); given != want || err != nil {
				t.Errorf("given up: %v, %v, want %v", given, err, want)
			}
		}
		r.start()
		r.source.pin(b, api.ModeRecursive, "", other)
		giveUp(false)
		r.source.pin(a, api.ModeRecursive, "", self)
		settle()
		giveUp(true)
		giveUp(true)
		if info := r.want(a, api.StatusPinError); info.ErrorCode != api.CodeNoSpace || info.Bytes != 1000 || info.NextAttempt != nil || info.Error != "it has more than there is" {
			t.Errorf("got %+v", info)
		}
		before := r.node.fetches(a)
		time.Sleep(30 * time.Hour)
		r.stop()
		r.start()
		defer r.stop()
		time.Sleep(30 * time.Hour)
		if n := r.node.fetches(a); n != before {
			t.Errorf("it was tried %d times more", n-before)
		}
		r.node.mu.Lock()
		r.node.fetch = nil
		r.node.mu.Unlock()
		if found, err := r.tracker.Recover(a); !found || err != nil {
			t.Errorf("recovered: %v, %v", found, err)
		}
		settle()
		r.want(a, api.StatusPinned)
		giveUp(false)
	})
}

// A pin that exceeds the peer's capacity pauses no other fetch, and is retried only after a restart.
func TestPinExceedsCapacity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		a, b := nthCid(1), nthCid(2)
		r.node.fetch = func(_ context.Context, pin api.Pin, _ func(uint64, uint64)) error {
			if pin.Cid.Cid == a {
				return api.Errorf(api.CodeNoSpace, "use shards").Exceeding(api.LimitOfPeer)
			}
			return nil
		}
		r.start()
		r.source.pin(a, api.ModeRecursive, "", self)
		settle()
		r.source.pin(b, api.ModeRecursive, "", self)
		settle()
		r.want(b, api.StatusPinned)
		time.Sleep(time.Hour)
		if info := r.want(a, api.StatusPinError); info.ErrorCode != api.CodeNoSpace || info.Limit != api.LimitOfPeer || info.NextAttempt != nil || r.node.fetches(a) != 1 {
			t.Errorf("after %d attempts: %+v", r.node.fetches(a), info)
		}
		r.stop()
		r.start()
		defer r.stop()
		settle()
		if n := r.node.fetches(a); n != 2 {
			t.Errorf("%d attempts after a restart", n)
		}
	})
}

// A once complete pin that lacks a few blocks is not given up for lack of space.
func TestOnceCompletePinIsNotGivenUp(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		a := nthCid(1)
		r.source.pin(a, api.ModeRecursive, "", self)
		r.start()
		defer r.stop()
		settle()
		r.want(a, api.StatusPinned)
		r.node.mu.Lock()
		r.lostBlocks(map[string]bool{a.KeyString(): true})
		r.node.fetch = func(context.Context, api.Pin, func(blocks, bytes uint64)) error {
			return api.Errorf(api.CodeNoSpace, "the disk is full")
		}
		r.node.mu.Unlock()
		if lost, err := r.tracker.Recover(a); !lost || err != nil {
			t.Fatalf("recovered: %v, %v", lost, err)
		}
		settle()
		if info := r.want(a, api.StatusPinError); info.ErrorCode != api.CodeNoSpace {
			t.Errorf("got %+v", info)
		}
		if given, err := r.tracker.GiveUp(a, "no room"); given || err != nil {
			t.Errorf("given up: %v, %v", given, err)
		}
	})
}

// Adding an origin restarts a stalled fetch instead of waiting for it to fail.
func TestOriginNamedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		a, origin := nthCid(1), multiaddr.StringCast("/ip4/192.0.2.1/tcp/4001")
		r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(uint64, uint64)) error {
			if len(pin.Origins) > 0 {
				return nil
			}
			<-ctx.Done()
			return ctx.Err()
		}
		r.start()
		defer r.stop()
		ask := func(origins ...multiaddr.Multiaddr) {
			r.source.set(api.Pin{PinOptions: api.PinOptions{Origins: origins}, Cid: api.NewCid(a), Allocations: []peer.ID{self}, Timestamp: time.Now()})
			settle()
		}
		ask()
		ask()
		if n := r.node.fetches(a); n != 1 {
			t.Errorf("asked for again it was called off: %d attempts", n)
		}
		r.want(a, api.StatusPinning)
		ask(origin)
		r.want(a, api.StatusPinned)
	})
}

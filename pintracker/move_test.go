package pintracker

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// A moved pin is kept until enough new holders have it. Released is not called for a removed pin.
func TestMovedPinIsKeptUntilOthersHaveIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var allowed atomic.Bool
		r := newRig(t)
		r.released = func(context.Context, api.Pin) bool { return allowed.Load() }
		moved, removed := nthCid(1), nthCid(2)
		r.source.pin(moved, api.ModeRecursive, "", self)
		r.source.pin(removed, api.ModeRecursive, "", self)
		r.start()
		settle()
		r.source.pin(moved, api.ModeRecursive, "", other)
		r.source.unpin(removed)
		time.Sleep(time.Minute)
		info := r.want(moved, api.StatusUnpinQueued)
		if r.node.has(moved) == "" || info.Error == "" {
			t.Fatalf("the node dropped it, or nothing says why it is kept: %+v", info)
		}
		if r.node.has(removed) != "" {
			t.Fatal("a removed pin is kept")
		}
		r.stop()
		r.start() // Released is called again after a restart
		defer r.stop()
		time.Sleep(time.Minute)
		r.want(moved, api.StatusUnpinQueued)
		allowed.Store(true)
		time.Sleep(2 * record.PostponeDelay)
		if r.node.has(moved) != "" {
			t.Fatal("still there")
		}
	})
}

// A pin that was too large or did not fit is dropped at once when it moves, unless the node may
// have a replica.
func TestMovedPinThatWasRejected(t *testing.T) {
	for name, test := range map[string]struct {
		before func(*rig, cid.Cid) // runs before the rejection; may be nil
		after  func(*rig, cid.Cid)
		kept   bool
	}{
		"it never was here": {},
		"it is tried again": {after: func(r *rig, c cid.Cid) {
			r.node.mu.Lock()
			r.node.fetch = func(ctx context.Context, _ api.Pin, _ func(uint64, uint64)) error { <-ctx.Done(); return ctx.Err() }
			r.node.mu.Unlock()
			if _, err := r.tracker.Recover(c); err != nil {
				t.Fatal(err)
			}
			settle()
			r.want(c, api.StatusPinning)
		}},
		"the node fails to let go of it at first": {after: func(r *rig, _ cid.Cid) {
			r.node.mu.Lock()
			defer r.node.mu.Unlock()
			tries := 0
			r.node.unpinErr = func(cid.Cid) error {
				if tries++; tries > 2 {
					return nil
				}
				return errors.New("not now")
			}
		}},
		"the node has some of it": {before: func(r *rig, c cid.Cid) {
			r.node.mu.Lock()
			defer r.node.mu.Unlock()
			r.node.pins[c.KeyString()] = api.ModeDirect
		}, kept: true},
		"it was here": {before: func(r *rig, c cid.Cid) {
			r.source.pin(c, api.ModeRecursive, "", self)
			settle()
			r.node.mu.Lock()
			defer r.node.mu.Unlock()
			r.node.missing = func(api.Pin) cid.Cid { return nthCid(2) }
			delete(r.node.pins, c.KeyString())
		}, kept: true},
	} {
		for _, code := range []api.Code{api.CodeTooLarge, api.CodeNoSpace} {
			bubble(t, func(t *testing.T, r *rig) {
				var asked atomic.Int64
				r.released = func(context.Context, api.Pin) bool { asked.Add(1); return false }
				r.start()
				defer r.stop()
				moved := nthCid(1)
				if test.before != nil {
					test.before(r, moved)
				}
				refuse(r, moved, code)
				if lost := name == "it was here" && code == api.CodeTooLarge; (r.status(moved).Reason == api.ReasonIncomplete) != lost {
					t.Errorf("%s: %+v", name, r.status(moved))
				}
				if test.after != nil {
					test.after(r, moved)
				}
				r.source.pin(moved, api.ModeRecursive, "", other)
				time.Sleep(10 * time.Minute)
				if info, kept, err := r.tracker.Status(moved); err != nil || kept != test.kept || (asked.Load() > 0) != test.kept {
					t.Errorf("%s, %s: asked %d times, %+v, %v", name, code, asked.Load(), info, err)
				}
			})
		}
	}
}

// refuse makes a pin fail for its size.
func refuse(r *rig, c cid.Cid, code api.Code) {
	r.t.Helper()
	r.node.mu.Lock()
	r.node.fetch = func(_ context.Context, _ api.Pin, progress func(uint64, uint64)) error {
		progress(4, 1000)
		return api.Errorf(code, "it has more than it may have")
	}
	r.node.mu.Unlock()
	r.source.pin(c, api.ModeRecursive, "", self)
	time.Sleep(time.Minute)
	if _, err := r.tracker.Recover(c); err != nil {
		r.t.Fatal(err)
	}
	settle()
	if info := r.want(c, api.StatusPinError); info.ErrorCode != code {
		r.t.Fatalf("it failed with %+v", info)
	}
}

// An unpin can fail on a full node. The new holders are checked again before the retry, since they
// may have lost the pin.
func TestMovedPinThatAFullNodeKeeps(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		var background atomic.Bool
		background.Store(true)
		r.released = func(context.Context, api.Pin) bool { return background.Load() }
		r.node.unpinErr = func(cid.Cid) error {
			background.Store(false)
			return api.Errorf(api.CodeNoSpace, "no space left on device")
		}
		r.start()
		defer r.stop()
		moved := nthCid(1)
		r.source.pin(moved, api.ModeRecursive, "", self)
		settle()
		r.want(moved, api.StatusPinned)
		r.source.pin(moved, api.ModeRecursive, "", other)
		settle()
		r.want(moved, api.StatusUnpinError)
		r.node.mu.Lock()
		r.node.unpinErr = nil
		r.node.mu.Unlock()
		time.Sleep(10 * time.Minute)
		r.want(moved, api.StatusUnpinQueued)
	})
}

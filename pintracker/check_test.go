package pintracker

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// lostBlocks makes the node lack blocks of some pins until it fetches them. The returned function
// sets whether such fetches fail.
func (r *rig) lostBlocks(lost map[string]bool) (nobody func(bool)) {
	none := false
	r.node.missing = func(pin api.Pin) cid.Cid {
		if lost[pin.Cid.KeyString()] {
			return nthCid(9999)
		}
		return cid.Undef
	}
	r.node.fetch = func(_ context.Context, pin api.Pin, _ func(blocks, bytes uint64)) error {
		r.node.mu.Lock()
		defer r.node.mu.Unlock()
		if lost[pin.Cid.KeyString()] && none {
			return api.Errorf(api.CodeUnavailable, "nobody has it")
		}
		delete(lost, pin.Cid.KeyString())
		r.node.damaged = nil
		return nil
	}
	return func(yes bool) {
		r.node.mu.Lock()
		defer r.node.mu.Unlock()
		none = yes
	}
}

// holdFetches blocks fetches until let is called, so that a test can observe the queued state.
func (r *rig) holdFetches() (let func()) {
	held, fetch := make(chan struct{}), r.node.fetch
	r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(blocks, bytes uint64)) error {
		<-held
		return fetch(ctx, pin, progress)
	}
	return func() { close(held) }
}

// stopAsOldRelease stops the tracker and leaves the store of a release that kept no repository ID.
func (r *rig) stopAsOldRelease() {
	r.t.Helper()
	r.cancel()
	records := r.tracker.reconciler.store
	if err := errors.Join(<-r.done, records.SetMeta(store.MetaRepoID, "", true), records.SetMeta(store.MetaScrub, "", true), r.tracker.Close()); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) condition(name string) string {
	r.t.Helper()
	for _, c := range r.tracker.Conditions() {
		if c.Name == name {
			return c.Message
		}
	}
	return ""
}

// If the repository was emptied or replaced while the peer was down, no pin is ever reported as pinned.
func TestRepositoryIsGone(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		for i := range 1500 { // more than a page
			r.source.pin(nthCid(i), api.ModeRecursive, "", self)
		}
		r.start()
		settle()
		r.want(nthCid(7), api.StatusPinned)
		r.stop()

		clear(r.node.pins)
		r.node.repoID = "second"
		stillNobody := true
		r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(blocks, bytes uint64)) error {
			if stillNobody {
				return silent(ctx, pin, progress)
			}
			return nil
		}
		r.start()
		if info, _, err := r.tracker.Status(nthCid(7)); err == nil && info.Status == api.StatusPinned {
			t.Fatal("pinned before the repository was looked at")
		}
		<-r.tracker.Recognized()
		if pinned := r.all(api.StatusQuery{Filter: api.StatusPinned}); len(pinned) != 0 {
			t.Fatalf("%d pins are called pinned, and nothing is there", len(pinned))
		}
		if info := r.status(nthCid(7)); !strings.Contains(info.Error, "replaced or emptied") {
			t.Fatalf("it does not say why: %+v", info)
		}
		if message := r.condition(api.AlertPinsLost); !strings.Contains(message, "1500 pins") {
			t.Fatalf("the condition is %q", message)
		}
		settle()
		r.stop() // midway: the requeued pins must stay requeued
		r.start()
		<-r.tracker.Recognized()
		if pinned := r.all(api.StatusQuery{Filter: api.StatusPinned}); len(pinned) != 0 {
			t.Fatalf("after a restart %d pins are called pinned", len(pinned))
		}
		r.stop()
		stillNobody = false
		r.start()
		settle()
		defer r.stop()
		if info := r.want(nthCid(7), api.StatusPinned); info.Error != "" || r.node.has(nthCid(7)) == "" {
			t.Fatalf("in the end: %+v, the node has %q", info, r.node.has(nthCid(7)))
		}
		time.Sleep(repairAge)
		if message := r.tracker.Conditions(); len(message) != 0 || len(r.node.pins) != 1500 {
			t.Fatalf("in the end: %+v, %d pins", message, len(r.node.pins))
		}
	})
}

// Failed pins are retried at once in a new repository, which may be the original one with all their blocks.
func TestRepositoryComesBack(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.source.pin(nthCid(1), api.ModeRecursive, "", self)
		r.node.fetch = silent
		r.start()
		time.Sleep(24 * time.Hour)
		if info := r.status(nthCid(1)); !info.Status.Match(api.StatusError|api.StatusPinning) || info.AttemptCount < 5 {
			t.Fatalf("nobody has it, and it is %+v", info)
		}
		r.stop()
		r.node.fetch, r.node.repoID = nil, "second"
		r.start()
		defer r.stop()
		settle()
		r.want(nthCid(1), api.StatusPinned)
	})
}

// A repository that is emptied while the peer runs is detected, and everything is fetched again.
func TestRepositoryIsEmptied(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.source.pin(nthCid(1), api.ModeRecursive, "", self)
		r.start()
		defer r.stop()
		settle()
		r.want(nthCid(1), api.StatusPinned)
		r.node.mu.Lock()
		clear(r.node.pins)
		r.node.repoID = "second"
		r.node.mu.Unlock()
		time.Sleep(2 * nodePollInterval)
		settle()
		if r.want(nthCid(1), api.StatusPinned); r.node.has(nthCid(1)) == "" || r.node.fetches(nthCid(1)) != 2 {
			t.Errorf("it was fetched %d times, and the node has %q", r.node.fetches(nthCid(1)), r.node.has(nthCid(1)))
		}
	})
}

// A restored backup of the repository has the same ID but lacks the newer pins.
func TestRepositoryIsOlder(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		old, late := nthCid(1), nthCid(2)
		r.source.pin(old, api.ModeRecursive, "", self)
		r.source.pin(late, api.ModeRecursive, "", self)
		r.start()
		settle()
		r.stop()
		delete(r.node.pins, late.KeyString())
		r.node.fetch = silent
		r.start()
		defer r.stop()
		<-r.tracker.Recognized()
		r.want(old, api.StatusPinned)
		if info := r.status(late); info.Status == api.StatusPinned || !strings.Contains(info.Error, "has lost this pin") {
			t.Fatalf("what the older copy lacks is %+v", info)
		}
		if r.node.fetches(old) != 1 {
			t.Fatal("what is there was fetched again")
		}
	})
}

// Records without a repository ID are verified, and pins that the node has are not fetched again.
func TestRecordsWithoutRepoID(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		kept, gone, holed := nthCid(1), nthCid(2), nthCid(3)
		for _, c := range []cid.Cid{kept, gone, holed} {
			r.source.pin(c, api.ModeRecursive, "", self)
		}
		r.start()
		settle()
		r.stopAsOldRelease()
		delete(r.node.pins, gone.KeyString())
		r.lostBlocks(map[string]bool{holed.KeyString(): true})
		let := r.holdFetches()
		r.start()
		<-r.tracker.Recognized()
		info := r.status(gone)
		let()
		if info.Status == api.StatusPinned || !strings.Contains(info.Error, "has lost this pin") {
			t.Fatalf("a pin that the node does not have: %+v", info)
		}
		settle()
		for _, c := range []cid.Cid{kept, gone, holed} {
			r.want(c, api.StatusPinned)
		}
		if r.node.fetches(kept) != 1 || r.node.fetches(gone) != 2 || r.node.fetches(holed) != 2 {
			t.Fatalf("fetched %d, %d, %d times", r.node.fetches(kept), r.node.fetches(gone), r.node.fetches(holed))
		}
		r.stop()
		r.start()
		defer r.stop()
		settle()
		if r.node.fetches(kept) != 1 {
			t.Fatal("the adopted repository is not known at the next start")
		}
	})
}

func TestRecoverVerifies(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		a := nthCid(1)
		lost := map[string]bool{}
		nobody := r.lostBlocks(lost)
		r.source.pin(a, api.ModeRecursive, "", self)
		r.start()
		defer r.stop()
		settle()
		if again, err := r.tracker.Recover(a); again || err != nil {
			t.Fatalf("a whole pin is recovered: %v, %v", again, err)
		}
		nobody(true)
		lost[a.KeyString()] = true
		if again, err := r.tracker.Recover(a); !again || err != nil {
			t.Fatalf("recovering what has a hole: %v, %v", again, err)
		}
		if info := r.status(a); info.Status == api.StatusPinned || !strings.Contains(info.Error, "missing block "+nthCid(9999).String()) {
			t.Fatalf("right after recover it is %+v", info)
		}
		settle()
		if info := r.want(a, api.StatusPinError); !strings.Contains(info.Error, "missing block") || !strings.Contains(info.Error, "nobody has it") {
			t.Fatalf("while nobody has it: %+v", info)
		}
		if message := r.condition(api.AlertPinsUnmended); !strings.Contains(message, "1 pin is incomplete") || !strings.Contains(message, "no other peer") || !strings.Contains(message, a.String()) {
			t.Fatalf("the condition is %q", message)
		}
		nobody(false)
		if again, err := r.tracker.Recover(a); !again || err != nil {
			t.Fatalf("recovering what failed: %v, %v", again, err)
		}
		settle()
		time.Sleep(repairAge)
		if info := r.want(a, api.StatusPinned); info.Error != "" || len(r.tracker.Conditions()) > 0 {
			t.Fatalf("in the end: %+v, %+v", info, r.tracker.Conditions())
		}
		r.node.mu.Lock()
		r.node.checkErr = api.Errorf(api.CodeUnavailable, "too many open files")
		r.node.mu.Unlock()
		if _, err := r.tracker.Recover(a); err == nil || !strings.Contains(err.Error(), "too many open files") {
			t.Fatalf("a pin that cannot be looked at: %v", err)
		}
		r.want(a, api.StatusPinned) // no loss is known
	})
}

func TestRepeatedPinIsVerified(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		a := nthCid(1)
		lost := map[string]bool{}
		r.lostBlocks(lost)
		r.source.pin(a, api.ModeRecursive, "", self)
		r.start()
		defer r.stop()
		time.Sleep(time.Second) // pin timestamps have a resolution of one second
		r.node.mu.Lock()
		lost[a.KeyString()] = true
		r.node.mu.Unlock()
		r.source.pin(a, api.ModeRecursive, "", self)
		settle()
		r.want(a, api.StatusPinned)
		if r.node.fetches(a) != 2 || len(lost) != 0 {
			t.Fatalf("after a repeated pin it was fetched %d times", r.node.fetches(a))
		}
	})
}

// A corrupt block requeues the pins that contain it, however it was found, and they are repaired
// automatically.
func TestCorruptBlock(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.ScrubEvery = 1000 * time.Hour
		lost := map[string]bool{}
		nobody := r.lostBlocks(lost)
		for i := range 100 {
			r.source.pin(nthCid(i), api.ModeRecursive, "", self)
		}
		r.start()
		defer r.stop()
		time.Sleep(time.Minute)
		a, alone := nthCid(42), nthCid(43)
		damage := func(pin, block cid.Cid) {
			r.node.mu.Lock()
			lost[pin.KeyString()] = true
			r.node.damaged = []cid.Cid{block}
			r.node.mu.Unlock()
			signal(r.node.damage).wake()
			time.Sleep(3 * time.Second)
			synctest.Wait()
		}
		nobody(true)
		damage(a, nthCid(9999))
		if info := r.want(a, api.StatusPinError); !strings.Contains(info.Error, "missing or corrupt block "+nthCid(9999).String()) {
			t.Fatalf("a pin with a damaged block: %+v", info)
		}
		if r.condition(api.AlertPinsUnmended) == "" {
			t.Fatal("no condition")
		}
		time.Sleep(12 * time.Hour)
		if info := r.status(a); info.Status == api.StatusPinned || r.condition(api.AlertPinsUnmended) == "" {
			t.Fatalf("while nobody has the block: %+v", info)
		}
		for i := range 100 {
			if c := nthCid(i); c != a && r.node.fetches(c) != 1 {
				t.Fatalf("whole pins are fetched again: %s %d times", c, r.node.fetches(c))
			}
		}
		nobody(false)
		time.Sleep(8 * time.Hour)
		r.want(a, api.StatusPinned)
		if message := r.tracker.Conditions(); len(message) != 0 {
			t.Fatalf("mended, and it says %+v", message)
		}
		// A single-block pin is found without scrubbing the others.
		before := r.node.checks(nthCid(1))
		damage(alone, cid.NewCidV1(cid.Raw, alone.Hash()))
		r.want(alone, api.StatusPinned)
		if r.node.fetches(alone) != 2 || r.node.checks(nthCid(1)) != before {
			t.Fatalf("fetched %d times; another pin was looked at %d times", r.node.fetches(alone), r.node.checks(nthCid(1))-before)
		}
	})
}

// A pin marked lost is not reported as pinned again after a crash.
func TestCrashKeepsLosses(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.ScrubEvery = 1000 * time.Hour
		a, lost := nthCid(1), map[string]bool{}
		nobody := r.lostBlocks(lost)
		r.source.pin(a, api.ModeRecursive, "", self)
		r.start()
		time.Sleep(time.Minute)
		nobody(true)
		r.node.mu.Lock()
		lost[a.KeyString()] = true
		r.node.mu.Unlock()
		if again, err := r.tracker.Recover(a); !again || err != nil {
			t.Fatalf("recovering what has a hole: %v, %v", again, err)
		}
		fs := r.fs.(*vfs.MemFS).CrashClone(vfs.CrashCloneCfg{})
		r.stop()
		r.fs = fs
		r.start()
		defer r.stop()
		settle()
		r.want(a, api.StatusPinError)
	})
}

// A block may be found corrupt after a fetch has passed it, and the search may end before that pin is
// pinned.
func TestCorruptionDuringFetch(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.ScrubEvery = 1000 * time.Hour
		a, lost := nthCid(1), map[string]bool{}
		nobody := r.lostBlocks(lost)
		r.node.pinTakes = 20 * time.Second
		r.start()
		defer r.stop()
		time.Sleep(time.Minute)
		r.source.pin(a, api.ModeRecursive, "", self)
		time.Sleep(time.Second)
		nobody(true)
		r.node.mu.Lock()
		lost[a.KeyString()], r.node.damaged = true, []cid.Cid{nthCid(9999)}
		r.node.mu.Unlock()
		signal(r.node.damage).wake()
		time.Sleep(25 * time.Second)
		synctest.Wait()
		if info := r.want(a, api.StatusPinError); !strings.Contains(info.Error, "corrupt block") {
			t.Errorf("it is told as %+v", info)
		}
	})
}

// A check stops at the first bad block, so the pin is rechecked after each repair until it is complete.
func TestRecheckAfterRepair(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const holes = 5
		r.cfg.ScrubEvery = 1000 * time.Hour
		a, left, known := nthCid(1), 0, false // known: the next fetch repairs the first of them
		r.node.missing = func(api.Pin) cid.Cid {
			if known = left > 0; known {
				return nthCid(9000 + left)
			}
			return cid.Undef
		}
		r.node.fetch = func(context.Context, api.Pin, func(blocks, bytes uint64)) error {
			r.node.mu.Lock()
			defer r.node.mu.Unlock()
			if known {
				left, known = left-1, false
			}
			return nil
		}
		r.source.pin(a, api.ModeRecursive, "", self)
		r.start()
		defer r.stop()
		time.Sleep(time.Minute)
		r.node.mu.Lock()
		left = holes
		r.node.mu.Unlock()
		if again, err := r.tracker.Recover(a); !again || err != nil {
			t.Fatalf("recovering what has holes: %v, %v", again, err)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if r.want(a, api.StatusPinned); left > 0 {
			t.Errorf("it is called pinned, and %d of %d holes are left", left, holes)
		}
	})
}

// The full scrub finds silent losses, resumes after a restart, and repeats.
func TestFullScrub(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const n = 600
		r.cfg.ScrubBytes, r.cfg.ScrubEvery = 32<<10, time.Hour // one block per second: a scrub takes ten minutes
		lost := map[string]bool{}
		r.lostBlocks(lost)
		var last cid.Cid
		for i := range n {
			r.source.pin(nthCid(i), api.ModeRecursive, "", self)
			if nthCid(i).KeyString() > last.KeyString() {
				last = nthCid(i)
			}
		}
		r.start()
		time.Sleep(time.Hour + 5*time.Minute) // at the latest in the middle of the second scrub
		r.node.mu.Lock()
		clear(r.node.checked)
		lost[last.KeyString()] = true
		r.node.mu.Unlock()
		r.stop()
		r.start()
		defer func() { r.stop() }()
		time.Sleep(9 * time.Minute)
		if r.node.fetches(last) != 2 {
			t.Fatal("the lost block was not found, or the scrub began anew after the restart")
		}
		r.want(last, api.StatusPinned)
		r.node.mu.Lock()
		looks := len(r.node.checked)
		r.node.mu.Unlock()
		if looks == 0 || looks > n*2/3 {
			t.Fatalf("%d of %d pins were looked at after the restart", looks, n)
		}
		time.Sleep(2 * time.Hour)
		r.node.mu.Lock()
		defer r.node.mu.Unlock()
		if len(r.node.checked) != n {
			t.Fatalf("the next scrub looked at %d of %d", len(r.node.checked), n)
		}
	})
}

// The amount read never exceeds the total, during repairs or after pins are removed.
func TestScrubTotals(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const n, size = 20, 1000
		r.cfg.ScrubBytes, r.cfg.ScrubEvery = 32<<10, 0 // one block per second
		r.node.blockBytes = size
		lost := map[string]bool{}
		r.lostBlocks(lost)
		r.node.fetch = func(_ context.Context, _ api.Pin, progress func(uint64, uint64)) error { progress(1, size); return nil }
		for i := range n {
			r.source.pin(nthCid(i), api.ModeRecursive, "", self)
		}
		r.start()
		defer r.stop()
		settle()
		figures := func(req api.ScrubRequest, held uint64) api.Scrub {
			t.Helper()
			now, err := r.tracker.Scrub(req)
			if err != nil {
				t.Fatal(err)
			}
			if want := (api.Amount{Pins: held, Blocks: held, Bytes: held * size}); now.Held != want || now.Read.Pins > held || now.Read.Bytes > want.Bytes {
				t.Errorf("%+v, want %+v held", now, want)
			}
			return now
		}
		figures(api.ScrubRequest{Start: true}, n)
		time.Sleep(30 * time.Second)
		r.node.mu.Lock()
		r.node.fetch = func(_ context.Context, _ api.Pin, progress func(uint64, uint64)) error {
			progress(1, size)
			return api.ErrNotFound
		}
		for i := range n / 2 {
			lost[nthCid(i).KeyString()] = true
		}
		r.node.mu.Unlock()
		for i := range n / 2 {
			if found, err := r.tracker.Recover(nthCid(i)); !found || err != nil {
				t.Fatal(found, err)
			}
		}
		settle()
		if read := figures(api.ScrubRequest{}, n).Read.Pins; read < n/2 {
			t.Fatalf("%d pins were read", read)
		}
		time.Sleep(10 * time.Minute)
		ended := figures(api.ScrubRequest{}, n)
		if part := r.tracker.Scrubbed().Part; ended.State != api.ScrubWaiting || part != 1 {
			t.Errorf("%v of it was read at the end: %+v", part, ended)
		}
		for i := range n {
			r.source.unpin(nthCid(i))
		}
		time.Sleep(10 * time.Minute)
		figures(api.ScrubRequest{}, 0)
	})
}

// A scrub start recorded by a clock that was years ahead does not delay the next scrub.
func TestFullScrubAfterClockSkew(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.ScrubEvery = time.Hour
		r.source.pin(nthCid(1), api.ModeRecursive, "", self)
		r.wall = func() time.Time { return time.Now().Add(20 * 365 * 24 * time.Hour) }
		r.start()
		time.Sleep(time.Minute)
		r.stop()
		r.wall = nil
		r.start()
		defer r.stop()
		before := r.node.checks(nthCid(1))
		time.Sleep(time.Hour + time.Minute)
		if r.node.checks(nthCid(1)) == before {
			t.Fatal("no scrub for an hour")
		}
	})
}

// Invalid content fails with its reason, raises an alert, and blocks no other pin.
func TestUnusablePins(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.Workers = 2
		r.node.fetch = func(_ context.Context, pin api.Pin, _ func(blocks, bytes uint64)) error {
			if pin.Name == "bad" {
				return api.Errorf(api.CodeInvalid, "decode block %s: no protobuf", pin.Cid)
			}
			return nil
		}
		for i := range 20 {
			r.source.pin(nthCid(i), api.ModeRecursive, "bad", self)
		}
		good := nthCid(100)
		r.source.pin(good, api.ModeRecursive, "good", self)
		r.start()
		settle()
		r.want(good, api.StatusPinned)
		if info := r.want(nthCid(3), api.StatusPinError); !strings.Contains(info.Error, "no protobuf") || time.Until(*info.NextAttempt) < 4*time.Hour {
			t.Fatalf("a pin of what cannot be decoded: %+v", info)
		}
		message := r.condition(api.AlertPinsUnusable)
		if !strings.Contains(message, "20 pins") || !strings.Contains(message, "unpin") || strings.Count(message, "no protobuf") != 1 {
			t.Fatalf("the condition is %q", message)
		}
		r.stop()
		r.start()
		defer r.stop()
		settle()
		if again := r.condition(api.AlertPinsUnusable); again != message {
			t.Fatalf("after a restart the condition is %q", again)
		}
		for i := range 20 {
			r.source.unpin(nthCid(i))
		}
		settle()
		if message := r.tracker.Conditions(); len(message) != 0 {
			t.Fatalf("they are gone, and it says %+v", message)
		}
	})
}

// Only a pin that had failed before the repository changed is known not to have been in the old one.
func TestNeverStored(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		absent, complete, unrecorded := nthCid(1), nthCid(2), nthCid(3)
		available := map[api.Cid]bool{api.NewCid(complete): true}
		r.node.fetch = func(_ context.Context, pin api.Pin, _ func(uint64, uint64)) error {
			if available[pin.Cid] {
				return nil
			}
			return api.Errorf(api.CodeUnavailable, "no provider")
		}
		r.source.pin(absent, api.ModeRecursive, "", self)
		r.source.pin(complete, api.ModeRecursive, "", self)
		r.start()
		settle()
		r.stop()
		r.source.pin(unrecorded, api.ModeRecursive, "", self)
		clear(available)
		r.node.repoID = "second"
		for range 2 {
			r.start()
			settle()
			for i := 1; i <= 3; i++ {
				r.want(nthCid(i), api.StatusPinError)
				if never, err := r.tracker.repoCheck.neverStored(nthCid(i)); err != nil || never != (nthCid(i) == absent) {
					t.Errorf("pin %d was never stored: %t, %v", i, never, err)
				}
			}
			unverified := &repoCheck{pinned: r.tracker.repoCheck.pinned, verified: make(chan struct{})}
			if never, err := unverified.neverStored(absent); never || err != nil {
				t.Errorf("before the repository is verified, a pin was never stored: %t, %v", never, err)
			}
			r.stop()
		}
	})
}

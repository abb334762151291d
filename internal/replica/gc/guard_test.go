package gc

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// guarded is a world with a running Guard. Every pin has one holder, the other peer.
type guarded struct {
	*world
	guard      *Guard
	collecting atomic.Bool
	completed  atomic.Uint64

	// These need world.mu too.
	statuses map[string]api.PinInfoShort
	state    api.PeerState // of the other peer
	roots    []string      // that the other peer has; see fillDisk
}

func withGuard(t *testing.T, test func(*guarded)) {
	synctest.Test(t, func(t *testing.T) {
		g := &guarded{world: newWorld(t), statuses: map[string]api.PinInfoShort{}, state: api.PeerUp}
		g.setFree(100 << 30)
		g.guard = NewGuard(GuardDeps{Pinset: g.pinset, Tracker: &g.here, Cluster: g, Node: g.world, View: g.view, Members: g.members(),
			Collecting: g.collecting.Load, Completed: g.completed.Load, self: self(), Logger: slog.New(slog.DiscardHandler),
			Saved: HorizonFile{FS: vfs.NewMem(), Path: "horizon"}})
		g.unpins = g.guard
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = g.guard.Run(ctx) }) // always nil
		defer running.Wait()
		defer cancel()
		time.Sleep(time.Minute + time.Millisecond) // out of step with Run
		test(g)
	})
}

func (g *guarded) view() []api.PeerView {
	g.mu.Lock()
	defer g.mu.Unlock()
	return []api.PeerView{{Report: api.PeerReport{Peer: self(), FreeBytes: g.free}, State: api.PeerUp}, {Report: api.PeerReport{Peer: other()}, State: g.state}}
}

func (g *guarded) StatusOf(_ context.Context, pins []api.Pin, query api.StatusQuery) (out []api.GlobalPinInfo) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, pin := range pins {
		info := pin.GlobalInfo()
		if info.PeerMap[self().String()] = (api.PinInfoShort{Status: api.StatusRemote}); !query.Local {
			status := g.statuses[pin.Name]
			status.PeerName = "other"
			info.PeerMap[other().String()] = status
		}
		out = append(out, info)
	}
	return out
}

func (g *guarded) set(name string, status api.PinInfoShort) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.statuses[name] = status
}

func (g *guarded) setState(state api.PeerState) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.state = state
}

// accept adds a pin. If it is complete, this peer has its blocks as well.
func (g *guarded) accept(name string, status api.TrackerStatus) {
	g.set(name, api.PinInfoShort{Status: status, Timestamp: time.Now()})
	if g.pin(name, other()); status == api.StatusPinned {
		g.setWhole(name, true)
	}
}

func (g *guarded) unpin(name string) {
	pin, _, _ := g.pinset.Get(cidOf(name).Cid)
	g.apply(state.UnpinCommand{Cid: pin.Cid.Cid, Expect: pin.Revision}.Encode())
}

// Outcomes of Await.
const (
	full     = "full"
	partial  = "partial"
	deferred = "deferred"
)

// collect checks the outcome of a GC and, if it runs, which unpinned roots it keeps.
func (g *guarded) collect(want string, kept ...string) error {
	g.Helper()
	proceed, err := g.guard.Await(g.Context())
	got := deferred
	if proceed {
		got = map[bool]string{true: full, false: partial}[err == nil]
	}
	if got != want || err != nil && api.CodeOf(err) != api.CodeUnavailable {
		g.Fatalf("INV-LINKED: the GC is %s (%v), want %s", got, err, want)
	}
	if proceed {
		g.collecting.Store(true)
		defer g.collecting.Store(false)
		g.expect(g.list(), kept...)
		g.completed.Add(1)
	}
	return err
}

// list returns Roots that use the Guard's cluster.
func (g *guarded) list() *Roots {
	list := g.world.list()
	list.deps.Cluster = g
	return list
}

func notFound(attempts int) api.PinInfoShort {
	next := time.Now().Add(time.Minute)
	return api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeUnavailable, Reason: api.ReasonNoProviders, AttemptCount: attempts, Timestamp: time.Now(), NextAttempt: &next}
}

func TestGuardDoesNotDelayAnIdleCluster(t *testing.T) {
	withGuard(t, func(g *guarded) {
		g.accept("old", api.StatusPinned)
		g.unpin("old")
		began := time.Now()
		if _ = g.collect(full); time.Since(began) > 0 {
			g.Errorf("the GC waited for %s", time.Since(began))
		}
	})
}

// The order of pin and unpin does not matter, nor how long the fetch takes.
func TestGuardDefersGCForAPendingPin(t *testing.T) {
	for _, unpinFirst := range []bool{false, true} {
		withGuard(t, func(g *guarded) {
			g.accept("old", api.StatusPinned)
			_ = g.collect(full)
			if unpinFirst {
				g.unpin("old")
			}
			if g.accept("new", api.StatusPinning); !unpinFirst {
				g.unpin("old")
			}
			for range 30 {
				if err := g.collect(deferred); !strings.Contains(err.Error(), cidOf("new").String()+" (pinning on other)") {
					g.Fatalf("the reason does not name the pin: %v", err)
				}
				time.Sleep(5 * time.Minute)
			}
			if got := g.guard.Conditions(); len(got) != 1 || got[0].Name != api.AlertGC {
				g.Errorf("conditions after hours without a GC: %v", got)
			}
			time.AfterFunc(awaitTimeout/2, func() { g.set("new", api.PinInfoShort{Status: api.StatusPinned}) })
			if _ = g.collect(full); len(g.guard.Conditions()) > 0 {
				g.Error("the condition outlasts a GC")
			}
		})
	}
}

// A pin inherits the dependencies of a pending pin that is unpinned after it was accepted.
func TestGuardFollowsChains(t *testing.T) {
	withGuard(t, func(g *guarded) {
		g.accept("old", api.StatusPinned)
		_ = g.collect(full)
		g.accept("new", api.StatusPinning)
		g.unpin("old")
		_ = g.collect(deferred)
		g.accept("newer", api.StatusPinQueued)
		g.unpin("new")
		_ = g.collect(deferred)
		g.set("newer", api.PinInfoShort{Status: api.StatusPinned})
		_ = g.collect(full)
	})
}

// Each GC removes what the previous one had to leave, although some pin is always pending.
func TestGuardMakesProgressInABusyCluster(t *testing.T) {
	withGuard(t, func(g *guarded) {
		for i := range 5 {
			old := fmt.Sprint("old", i)
			g.accept(old, api.StatusPinned)
			g.accept(fmt.Sprint("new", i), api.StatusPinning)
			g.set(fmt.Sprint("new", i-1), api.PinInfoShort{Status: api.StatusPinned})
			if g.unpin(old); i == 0 {
				_ = g.collect(deferred)
			} else {
				_ = g.collect(partial, old)
			}
		}
	})
}

// What was unpinned well before a very long fetch began is removed during it.
func TestGuardMakesProgressDuringALongFetch(t *testing.T) {
	withGuard(t, func(g *guarded) {
		for _, name := range []string{"long before", "just before", "after"} {
			g.accept(name, api.StatusPinned)
		}
		g.unpin("long before")
		time.Sleep(4 * lag)
		g.unpin("just before")
		time.Sleep(lag - time.Second)
		g.accept("huge", api.StatusPinning)
		g.unpin("after")
		time.Sleep(24 * time.Hour)
		_ = g.collect(partial, "just before", "after")
		_ = g.collect(deferred)
	})
}

// A GC keeps what is unpinned while it runs, and stops if it cannot tell what that is.
func TestGuardCoversUnpinsDuringGC(t *testing.T) {
	withGuard(t, func(g *guarded) {
		if err := g.pinset.Checkpoint("checkpoint"); err != nil {
			g.Fatal(err)
		}
		g.accept("old", api.StatusPinned)
		_ = g.collect(full)
		list := g.list()
		g.expect(list)
		g.accept("new", api.StatusPinQueued)
		g.unpin("old")
		g.expect(list, "old", "new")
		if err := g.pinset.Restore("checkpoint"); err != nil {
			g.Fatal(err)
		}
		if err := list.Each(g.Context(), func(api.Pin) bool { return true }); api.CodeOf(err) != api.CodeUnavailable {
			g.Errorf("INV-LINKED: without the change feed a GC goes on: %v", err)
		}
		_ = g.collect(full)
	})
}

// A GC that is started on the node itself obeys the same rule.
func TestGuardCoversGCWithoutAwait(t *testing.T) {
	withGuard(t, func(g *guarded) {
		g.accept("first", api.StatusPinned)
		g.accept("second", api.StatusPinned)
		g.expect(g.list())
		g.unpin("first")
		g.expect(g.list())
		g.completed.Add(2)
		g.accept("new", api.StatusPinning)
		g.unpin("second")
		if err := g.list().Each(g.Context(), func(api.Pin) bool { return true }); api.CodeOf(err) != api.CodeUnavailable {
			g.Errorf("INV-LINKED: with a pending pin the GC goes on: %v", err)
		}
	})
}

func TestGuardCountsALocalCopyAsComplete(t *testing.T) {
	withGuard(t, func(g *guarded) {
		g.accept("new", api.StatusPinning)
		g.setWhole("new", false)
		_ = g.collect(deferred)
		g.setWhole("new", true)
		_ = g.collect(full, "new")
	})
}

// An external node keeps its pin for the pins accepted before the unpin, and not for later ones.
func TestGuardPostponesUnpins(t *testing.T) {
	withGuard(t, func(g *guarded) {
		expect := func(want ...bool) {
			g.Helper()
			got, err := g.guard.Needed(g.Context(), []cid.Cid{cidOf("first").Cid, cidOf("second").Cid})
			if err != nil || !slices.Equal(got, want) {
				g.Errorf("INV-LINKED: needed are %v (%v), want %v", got, err, want)
			}
		}
		g.accept("first", api.StatusPinned)
		g.accept("second", api.StatusPinned)
		g.accept("new", api.StatusPinning)
		g.unpin("first")
		expect(true, true)
		g.accept("newer", api.StatusPinning)
		g.unpin("second")
		g.set("new", api.PinInfoShort{Status: api.StatusPinned})
		expect(false, true)
		g.set("newer", notFound(1))
		expect(false, false)
	})
}

// A failure shows that content is unobtainable only if every member was up to be asked for it.
func TestGuardIgnoresFailuresDuringAnOutage(t *testing.T) {
	withGuard(t, func(g *guarded) {
		g.accept("new", api.StatusPinning)
		g.setState(api.PeerDown)
		time.Sleep(5 * time.Minute)
		g.set("new", notFound(4))
		g.setState(api.PeerUp)
		time.Sleep(5 * time.Minute)
		_ = g.collect(deferred)
		g.set("new", notFound(5))
		_ = g.collect(full)
		now := time.Now()
		g.set("new", api.PinInfoShort{Status: api.StatusPinning, Reason: api.ReasonNoProviders, AttemptCount: 5, Timestamp: now, Blocks: 1, LastBlockAt: &now})
		g.accept("old", api.StatusPinned)
		g.unpin("old")
		_ = g.collect(deferred) // it is pending again
	})
}

// Silence is no evidence, however long it lasts.
func TestGuardWaitsForASilentHolder(t *testing.T) {
	for _, state := range []api.PeerState{api.PeerUp, api.PeerDown} {
		withGuard(t, func(g *guarded) {
			g.accept("new", api.StatusClusterError)
			g.setState(state)
			if err := g.collect(deferred); !strings.Contains(err.Error(), "other does not answer") {
				g.Error(err)
			}
			time.Sleep(25 * time.Hour)
			_ = g.collect(deferred)
			g.unpin("new")
			_ = g.collect(full)
		})
	}
}

// A pin of one block does not delay GC, which keeps that block as the root of a pin.
func TestGuardDoesNotWaitForSingleBlocks(t *testing.T) {
	for name, kept := range map[string]string{"raw": "raw", "direct": "root of direct"} {
		withGuard(t, func(g *guarded) {
			g.accept("old", api.StatusPinned)
			g.accept(name, api.StatusPinning)
			g.unpin("old")
			_ = g.collect(full)
			g.setWhole(name, true)
			_ = g.collect(full, kept)
			g.accept("new", api.StatusPinning) // it may link to the block
			g.unpin(name)
			g.fillDisk("new")
			_ = g.collect(partial, name)
		})
	}
}

// An external node does not keep the roots of other pins, so there a single block counts too.
func TestGuardPostponesUnpinsForSingleBlocks(t *testing.T) {
	withGuard(t, func(g *guarded) {
		deps := g.guard.deps
		deps.Node = nil
		g.accept("old", api.StatusPinned)
		g.accept("raw", api.StatusPinning)
		g.unpin("old")
		if needed, err := NewGuard(deps).Needed(g.Context(), []cid.Cid{cidOf("old").Cid}); err != nil || !needed[0] {
			g.Errorf("INV-LINKED: needed is %v (%v)", needed, err)
		}
	})
}

func TestGuardRepeatsAPartialGCThatFailedOrIsUrgent(t *testing.T) {
	withGuard(t, func(g *guarded) {
		g.accept("old", api.StatusPinned)
		time.Sleep(4 * lag)
		g.accept("huge", api.StatusPinning)
		g.unpin("old")
		if proceed, err := g.guard.Await(g.Context()); !proceed { // this GC does not complete
			g.Fatal(err)
		}
		_ = g.collect(partial, "old")
		_ = g.collect(deferred)
		g.fillDisk("huge")
		_ = g.collect(partial, "old")
		_ = g.collect(partial, "old")
	})
}

func TestGuardDefersAnUrgentGCWithoutAHorizon(t *testing.T) {
	withGuard(t, func(g *guarded) {
		g.trimFeed()
		g.accept("new", api.StatusPinning)
		g.fillDisk("new")
		_ = g.collect(deferred)
	})
}

// Each pin is replaced by the next while it is pending. Only a full disk ends such a chain.
func TestGuardFollowsLongChains(t *testing.T) {
	withGuard(t, func(g *guarded) {
		g.accept("old", api.StatusPinned)
		_ = g.collect(full)
		previous := "old"
		for i := range 100 {
			name := fmt.Sprint("new", i)
			g.accept(name, api.StatusPinning)
			g.unpin(previous)
			previous = name
			_ = g.collect(deferred)
			time.Sleep(time.Minute)
		}
		g.fillDisk()
		_ = g.collect(full)
	})
}

// A pin that failed before this peer started is pending until its retry, which may be an hour away.
func TestGuardNamesRecoverForAFailedPin(t *testing.T) {
	withGuard(t, func(g *guarded) {
		failure := notFound(8)
		failure.Timestamp = time.Now().Add(-10 * time.Minute)
		g.accept("new", api.StatusPinning)
		if err := g.collect(deferred); strings.Contains(err.Error(), "recover") {
			g.Errorf("the remedy for a running attempt: %v", err)
		}
		g.set("new", failure)
		if err := g.collect(deferred); !strings.Contains(err.Error(), "'cluster-ctl recover "+cidOf("new").String()+"'") {
			g.Errorf("the remedy for a failed attempt: %v", err)
		}
		g.set("new", notFound(9))
		_ = g.collect(full)
	})
}

func TestStalledOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now, earlier := time.Now(), time.Now().Add(-5*time.Minute)
		noSpace := api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeNoSpace, Reason: api.ReasonDiskFull, AttemptCount: 20, NextAttempt: &now}
		retry := api.PinInfoShort{Status: api.StatusPinning, Reason: api.ReasonNoProgress, AttemptCount: 2, Timestamp: earlier}
		walked, resumed := retry, retry
		walked.Blocks, walked.LastBlockAt, resumed.Blocks, resumed.LastBlockAt = 7, &now, 8, &now
		for name, test := range map[string]struct {
			short               api.PinInfoShort
			full, before, stall bool
		}{
			"queued":                     {short: api.PinInfoShort{Status: api.StatusPinQueued, Timestamp: earlier}},
			"queued on a full disk":      {short: api.PinInfoShort{Status: api.StatusPinQueued, Timestamp: earlier}, full: true, stall: true},
			"just queued on a full disk": {short: api.PinInfoShort{Status: api.StatusPinQueued, Timestamp: now}, full: true},
			"slow":                       {short: api.PinInfoShort{Status: api.StatusPinning, Timestamp: earlier, LastBlockAt: &earlier}, full: true},
			"not found":                  {short: notFound(1), stall: true},
			"no space elsewhere":         {short: noSpace},
			"no space here too":          {short: noSpace, full: true, stall: true},
			"given up":                   {short: api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeNoSpace, Timestamp: now}, stall: true},
			"just declined":              {short: api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge, Timestamp: now}},
			"declined":                   {short: api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge, Timestamp: earlier}, stall: true},
			"undecodable":                {short: api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeInvalid, AttemptCount: 1, NextAttempt: &now}, stall: true},
			"disk error":                 {short: api.PinInfoShort{Status: api.StatusPinError, Reason: api.ReasonInternal, AttemptCount: 1, NextAttempt: &now}},
			"disk errors for hours":      {short: api.PinInfoShort{Status: api.StatusPinError, Reason: api.ReasonInternal, AttemptCount: 20, NextAttempt: &now}},
			"retry without a block":      {short: retry, stall: true},
			"retry with blocks":          {short: walked},
			"retry that got no further":  {short: walked, before: true, stall: true},
			"retry that got further":     {short: resumed, before: true},
		} {
			j := &stallChecker{allUp: time.Hour, full: func() bool { return test.full }}
			if got := j.stalledOn(api.PeerView{}, test.short, &entry{stalled: test.before, blocks: 7}); got != test.stall {
				t.Errorf("%s: stalled is %v", name, got)
			}
		}
	})
}

package gc

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// patience is how long a GC waits for pending pins before it is deferred.
	patience = 20 * time.Second
	// sampleEvery is how often Run notes which members are absent.
	sampleEvery = 5 * time.Second
	// refreshEvery is how often Run reads the change feed and polls the pending pins, during a GC
	// and for activeFor after the last use. The feed holds only the latest 100,000 log entries.
	refreshEvery = 30 * time.Second
	activeFor    = time.Hour
	// lag is how far Run keeps the horizon behind the log, and how often it polls while no GC runs.
	// Content that is unpinned just before a pin that links to it is accepted is therefore kept, too.
	lag = 10 * time.Minute
	// alertAfter is how long periodic GC may be deferred before that raises an alert.
	alertAfter = time.Hour
	// retryWithin is longer than the pause between two attempts at a periodic GC.
	retryWithin = 10 * time.Minute
)

// GuardDeps are what a Guard works with.
type GuardDeps struct {
	Pinset  Pinset
	Tracker Tracker
	Cluster Cluster
	// Node is nil if its GC keeps only what it has pinned.
	Node Node
	// View is the leader's view of the members.
	View func() []api.PeerView
	// Collecting reports whether a GC that began with Await is running on this peer.
	Collecting func() bool
	// Completed counts the GCs on this peer that ran to their end. If it is nil, all are taken to.
	Completed func() uint64
	Logger    *slog.Logger
}

// Guard keeps unpinned content for as long as an incomplete pin may link to it (INV-LINKED).
// It maintains a horizon: a log index such that no pending pin can depend on content unpinned at
// or before it. Its state is in memory only; without a horizon nothing is removed.
// The proof is in docs/internals/decisions/garbage-collection.md.
type Guard struct {
	deps    GuardDeps
	absence *absence
	polling chan struct{} // held while the holders are polled, which mu is not

	mu         sync.Mutex
	incomplete incomplete
	allowed    uint64    // the horizon of the last GC that was allowed
	completed  uint64    // GuardDeps.Completed at that time
	collected  uint64    // the horizon of the last GC that is known to have completed
	used       time.Time // when a caller last needed the horizon
	deferral   deferral
}

// deferral is a series of consecutive GCs that did not run.
type deferral struct {
	first, last time.Time
	why         error
}

// NewGuard returns a Guard; it starts nothing.
func NewGuard(deps GuardDeps) *Guard {
	return &Guard{deps: deps, absence: newAbsence(), polling: make(chan struct{}, 1), incomplete: incomplete{pinset: deps.Pinset}}
}

// Run watches the members, and keeps the horizon current while it is in use, until ctx ends.
func (g *Guard) Run(ctx context.Context) error {
	var sampling sync.WaitGroup
	defer sampling.Wait()
	sampling.Go(func() {
		for sleep(ctx, sampleEvery) {
			g.absence.sample(g.deps.View())
		}
	})
	var lagging uint64 // an index that is at least lag old
	recent, sampled, rested := g.deps.Pinset.Applied(), time.Now(), time.Now()
	for sleep(ctx, refreshEvery) {
		began, active := time.Now(), g.active()
		due := began.Sub(sampled) >= lag
		if due {
			lagging, recent, sampled = recent, g.deps.Pinset.Applied(), began
		}
		if !active && (!due || began.Before(rested)) {
			continue
		}
		if _, err := g.refresh(ctx, lagging); err != nil {
			g.deps.Logger.Debug("pending pins were not polled", "err", err)
		}
		took := time.Since(began)
		rested = began.Add(100 * took) // 1 % of the time while no GC runs, and otherwise 20 %
		sleep(ctx, 4*took)
	}
	return nil
}

func (g *Guard) active() bool {
	collecting := g.deps.Collecting()
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.incomplete.seen > 0 && (collecting || time.Since(g.used) < activeFor)
}

// Await precedes a GC. It waits a short time for the pins accepted so far to complete or stall,
// and returns true and nil if they do. Otherwise the error names a pin that is pending, and
// proceed reports whether the GC should still run, to remove what an earlier one had to leave
// or because the disk is full.
func (g *Guard) Await(ctx context.Context) (proceed bool, err error) {
	deadline := time.Now().Add(patience)
	target, err := g.refresh(ctx, present)
	for wait := 10 * time.Millisecond; err == nil && !g.reached(target) && time.Now().Before(deadline); wait = min(2*wait, time.Second) {
		if !sleep(ctx, wait) {
			return false, ctx.Err()
		}
		_, err = g.refresh(ctx, target)
	}
	urgent := err == nil && !g.reached(target) && g.urgent(ctx)
	var completed uint64
	if g.deps.Completed != nil {
		completed = g.deps.Completed()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if completed > g.completed || g.deps.Completed == nil {
		g.collected = g.allowed
	}
	horizon := g.incomplete.horizon
	switch {
	case err != nil:
	case horizon >= target:
		proceed = true
	case horizon > g.collected, horizon > 0 && urgent:
		proceed, err = true, g.incomplete.explain("recently unpinned content was kept")
	default:
		err = g.incomplete.explain("nothing was removed")
	}
	if proceed {
		g.allowed, g.completed, g.deferral = horizon, completed, deferral{}
	} else if ctx.Err() == nil {
		if time.Since(g.deferral.last) > retryWithin {
			g.deferral.first = time.Now()
		}
		g.deferral.last, g.deferral.why = time.Now(), err
	}
	return proceed, err
}

// urgent reports whether the disk is so full that blocks that were never pinned are worth a GC.
func (g *Guard) urgent(ctx context.Context) bool {
	if g.deps.Node == nil {
		return false
	}
	full, err := tight(ctx, g.deps.Node)
	return full && err == nil
}

// Prepare calls Await for a GC that did not begin with it, or has lost the horizon since.
func (g *Guard) Prepare(ctx context.Context) error {
	if _, _, err := g.Unpinned(present); err == nil && g.deps.Collecting() {
		return nil
	}
	if proceed, err := g.Await(ctx); !proceed {
		return err
	}
	return nil
}

func (g *Guard) reached(target uint64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.incomplete.horizon >= target
}

// Conditions reports a GC that has been deferred again and again for a long time.
func (g *Guard) Conditions() []api.Condition {
	g.mu.Lock()
	defer g.mu.Unlock()
	if d := g.deferral; d.last.Sub(d.first) >= alertAfter && time.Since(d.last) <= retryWithin {
		return []api.Condition{{Name: api.AlertGC, Message: "garbage collection has been deferred for more than an hour: " + d.why.Error()}}
	}
	return nil
}

// Needed reports which of some unpinned CIDs a pending pin may still depend on. It is for a node
// whose GC respects only the node's own pins: these must stay pinned there.
func (g *Guard) Needed(ctx context.Context, cids []cid.Cid) ([]bool, error) {
	if _, err := g.refresh(ctx, present); err != nil {
		return nil, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	needed := make([]bool, len(cids))
	for i, c := range cids {
		_, unpinned := g.incomplete.unpinned[c]
		needed[i] = unpinned || g.incomplete.horizon == 0
	}
	return needed, nil
}

// Unpinned returns the roots that were unpinned after both the horizon and the given index, up to
// the index that it also returns. It reads only this peer's pinset.
func (g *Guard) Unpinned(after uint64) (roots []cid.Cid, through uint64, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.used = time.Now()
	if err := g.incomplete.follow(); err != nil {
		return nil, 0, err
	}
	if g.incomplete.horizon == 0 {
		return nil, 0, api.Errorf(api.CodeUnavailable, "this peer does not know which unpinned content pending pins need, because the pinset changes too fast; run the GC again")
	}
	for c, index := range g.incomplete.unpinned {
		if index > after {
			roots = append(roots, c)
		}
	}
	return roots, g.incomplete.seen, nil
}

// present stands for the latest index of the pinset.
const present = math.MaxUint64

// refresh polls the holders of the pending pins, and advances the horizon as far towards an index as
// these allow. It returns that index. Towards present it is thorough: it polls stalled pins too,
// and looks for complete copies on this peer.
func (g *Guard) refresh(ctx context.Context, towards uint64) (target uint64, err error) {
	thorough := towards == present
	select {
	case g.polling <- struct{}{}:
		defer func() { <-g.polling }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	if err := current(ctx, g.deps.Cluster); err != nil {
		return 0, err
	}
	judge := newJudge(g.absence, g.deps.View(), g.deps.Tracker)
	scanned := false
	if err := g.update(func(in *incomplete) { scanned = in.seen > 0 }); err != nil {
		return 0, err
	}
	if !scanned {
		if err := g.scan(ctx, judge); err != nil {
			return 0, err
		}
	}
	var cids []cid.Cid
	err = g.update(func(in *incomplete) {
		if thorough {
			g.used = time.Now()
		}
		scanned, target, cids = in.seen > 0, min(towards, in.seen), in.toPoll(thorough)
		in.target = max(in.target, target)
	})
	if err != nil {
		return 0, err
	}
	if !scanned {
		return 0, api.Errorf(api.CodeUnavailable, "the pinset changes too fast to tell which pins are pending; try again later")
	}
	if err := g.poll(ctx, judge, cids, thorough); err != nil {
		return 0, err
	}
	return target, g.update((*incomplete).advance)
}

// update calls change once all changes of the pinset are accounted for.
func (g *Guard) update(change func(*incomplete)) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.incomplete.follow(); err != nil {
		return err
	}
	change(&g.incomplete)
	return nil
}

// scan finds the incomplete pins of the entire pinset.
func (g *Guard) scan(ctx context.Context, judge *judge) error {
	found := incomplete{pinset: g.deps.Pinset, seen: g.deps.Pinset.Applied(), pins: map[cid.Cid]*entry{}, unpinned: map[cid.Cid]uint64{}}
	var batch []api.Pin
	flush := func() error {
		for _, pin := range batch {
			found.pins[pin.Cid.Cid] = &entry{revision: pin.Revision}
		}
		err := found.record(judge, batch, g.statuses(ctx, batch))
		batch = batch[:0]
		return err
	}
	for pin, err := range g.deps.Pinset.Pins(api.PinFilter{}) {
		if batch = append(batch, pin); err == nil && len(batch) == askAtOnce {
			err = flush()
		}
		if err != nil {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	if err := flush(); err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.incomplete = found
	return nil
}

// poll asks the holders about some incomplete pins.
func (g *Guard) poll(ctx context.Context, judge *judge, cids []cid.Cid, thorough bool) error {
	var tooMany error
	for some := range slices.Chunk(cids, askAtOnce) {
		var pins []api.Pin
		for _, c := range some {
			pin, exists, err := g.deps.Pinset.Get(c)
			if err != nil {
				return fmt.Errorf("read the pinset: %w", err)
			}
			if exists {
				pins = append(pins, pin)
			}
		}
		infos := g.statuses(ctx, pins)
		if thorough && g.deps.Node != nil {
			g.addLocalCopies(ctx, pins, infos)
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		g.mu.Lock()
		tooMany = g.incomplete.record(judge, pins, infos)
		g.mu.Unlock()
	}
	if tooMany != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.incomplete.reset()
	}
	return tooMany
}

// statuses asks other peers only about the pins that are not complete on this one.
// A pin of a single block counts as complete: List keeps the root of every pin (INV-SOURCE), so it
// needs no unpinned content. That does not hold for a node that keeps only its own pins.
func (g *Guard) statuses(ctx context.Context, pins []api.Pin) map[cid.Cid]api.GlobalPinInfo {
	infos := map[cid.Cid]api.GlobalPinInfo{}
	for _, pin := range pins {
		if g.deps.Node != nil && (pin.Cid.Type() == cid.Raw || pin.Mode == api.ModeDirect) {
			infos[pin.Cid.Cid] = asComplete()
		}
	}
	for _, query := range []api.StatusQuery{{Local: true}, {}} {
		pins = slices.DeleteFunc(slices.Clone(pins), func(pin api.Pin) bool { return isComplete(infos[pin.Cid.Cid]) })
		for _, info := range g.deps.Cluster.StatusOf(ctx, pins, query) {
			infos[info.Cid.Cid] = info
		}
	}
	return infos
}

// addLocalCopies counts a pin as complete if all its blocks are on this peer, which need not hold
// it. List keeps such a copy for the holders (INV-SOURCE), so the pin needs nothing else from here.
func (g *Guard) addLocalCopies(ctx context.Context, pins []api.Pin, infos map[cid.Cid]api.GlobalPinInfo) {
	for _, pin := range pins {
		if isComplete(infos[pin.Cid.Cid]) {
			continue
		}
		if has, err := g.deps.Node.Has(ctx, []cid.Cid{pin.Cid.Cid}); err != nil || !has[0] {
			continue
		}
		if missing, err := g.deps.Node.Check(ctx, pin, math.MaxUint64, nil); err == nil && !missing.Defined() {
			infos[pin.Cid.Cid] = asComplete()
		}
	}
}

// asComplete is the status of a pin that needs no unpinned content from this peer.
func asComplete() api.GlobalPinInfo {
	return api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{"": {Status: api.StatusPinned}}}
}

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

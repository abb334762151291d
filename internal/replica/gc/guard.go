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
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	// awaitTimeout is how long a GC waits for pins that are still being fetched before it is deferred.
	awaitTimeout = 20 * time.Second
	// customersTimeout replaces it on a full disk if only customers' pins are pending: GC can free the garbage of others.
	customersTimeout = 5 * time.Second
	// sampleInterval is how often Run records which members are down.
	sampleInterval = 5 * time.Second
	// refreshInterval is how often Run reads the pinset's changes and polls incomplete pins, during a
	// GC and for activeFor after the Guard was last consulted. Only the changes of the latest 100,000
	// log entries are available.
	refreshInterval = 30 * time.Second
	activeFor       = time.Hour
	// lag is how long Run keeps protecting unpinned content in any case, and how often it polls while
	// idle. It protects content that is unpinned just before a pin that links to it is accepted.
	lag = 10 * time.Minute
	// alertAfter is how long periodic GC may be deferred before an alert is raised.
	alertAfter = time.Hour
	// retryWithin is the longest gap between two deferred GCs that count as one series. It exceeds the
	// delay between attempts at a periodic GC.
	retryWithin = 10 * time.Minute
)

// GuardDeps are the dependencies of a Guard.
type GuardDeps struct {
	Pinset  Pinset
	Tracker Tracker
	Cluster Cluster
	Node    Node                  // nil if the node's GC keeps only its own pins
	View    func() []api.PeerView // the leader's view of the members
	Members *reuse.Peers          // say which roots they have; may be nil
	// Collecting reports whether a GC that began with Await is running on this peer.
	Collecting func() bool
	// Completed counts this peer's completed GC runs. If it is nil, every run counts as completed.
	Completed func() uint64
	Saved     HorizonFile
	Logger    *slog.Logger

	// forAllPeers says that the caller frees space on every peer, so a pin that lacks space anywhere has stalled.
	forAllPeers bool
	self        peer.ID
}

// Guard keeps unpinned content while an incomplete pin may link to it (INV-LINKED). It maintains a
// horizon: a log index such that no pending pin can depend on content unpinned at or before it. Without
// a horizon nothing is removed. The state is in memory; only a full disk relies on the saved horizon.
type Guard struct {
	deps    GuardDeps
	absence *absence
	polling chan struct{} // held while polling holders, unlike mu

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

// NewGuard returns a Guard, which keeps GC from deleting unpinned content that an incomplete pin
// may link to; Run starts it.
func NewGuard(deps GuardDeps) *Guard {
	return &Guard{deps: deps, absence: newAbsence(), polling: make(chan struct{}, 1), incomplete: incomplete{pinset: deps.Pinset}}
}

// Run records which members are down, and periodically works out which unpinned content incomplete
// pins may still need (the horizon; see Guard), until ctx is done.
func (g *Guard) Run(ctx context.Context) error {
	var sampling sync.WaitGroup
	defer sampling.Wait()
	sampling.Go(func() {
		for backoff.Sleep(ctx, sampleInterval) {
			g.absence.sample(g.deps.View())
		}
	})
	var lagging uint64 // an index that is at least lag old
	var saved uint64
	recent, sampled, nextIdlePoll := g.deps.Pinset.Applied(), time.Now(), time.Now()
	for backoff.Sleep(ctx, refreshInterval) {
		saved = g.saveHorizon(saved)
		began, active := time.Now(), g.active()
		due := began.Sub(sampled) >= lag
		if due {
			lagging, recent, sampled = recent, g.deps.Pinset.Applied(), began
		}
		if !active && (!due || began.Before(nextIdlePoll)) {
			continue
		}
		_, err := g.refresh(ctx, lagging)
		worker.Report(ctx, err)
		if err != nil {
			g.deps.Logger.Debug("cannot poll pending pins", "err", err)
		}
		took := time.Since(began)
		nextIdlePoll = began.Add(100 * took) // poll at most 1% of the time while idle, else 20%
		backoff.Sleep(ctx, 4*took)
	}
	return nil
}

func (g *Guard) active() bool {
	collecting := g.deps.Collecting()
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.incomplete.seen > 0 && (collecting || time.Since(g.used) < activeFor)
}

// Await must precede a GC. It waits briefly for all accepted pins to complete or stall, and returns
// true and nil if they do. Otherwise the error names a pending pin, and proceed reports whether the
// GC should still run: to remove what an earlier run had to keep, or because the disk is full.
func (g *Guard) Await(ctx context.Context) (proceed bool, err error) {
	began := time.Now()
	target, err := g.refresh(ctx, latest)
	urgent := g.short(ctx)
	for wait := 10 * time.Millisecond; err == nil && !g.reached(target) && time.Since(began) < g.patience(urgent); wait = min(2*wait, time.Second) {
		if !backoff.Sleep(ctx, wait) {
			return false, ctx.Err()
		}
		_, err = g.refresh(ctx, target)
	}
	if err == nil && urgent {
		g.yield()
	}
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
	case horizon > 0 && urgent, horizon > g.collected && !g.incomplete.awaitsShards():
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

// Prepare calls Await unless the running GC began with Await and the Guard still knows which
// unpinned content to keep. It returns nil if the GC may go on.
func (g *Guard) Prepare(ctx context.Context) error {
	if _, _, err := g.Unpinned(latest); err == nil && g.deps.Collecting() {
		return nil
	}
	if proceed, err := g.Await(ctx); !proceed {
		return err
	}
	return nil
}

// patience returns how long Await waits in all for the pins that are pending now.
func (g *Guard) patience(urgent bool) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if urgent && !g.incomplete.pendingNamespaces()[everything] {
		return customersTimeout
	}
	return awaitTimeout
}

func (g *Guard) reached(target uint64) bool { return g.horizon() >= target }

func (g *Guard) horizon() uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.incomplete.horizon
}

// Conditions returns an alert if GC has been deferred for longer than alertAfter.
func (g *Guard) Conditions() []api.Condition {
	g.mu.Lock()
	defer g.mu.Unlock()
	if d := g.deferral; d.last.Sub(d.first) >= alertAfter && time.Since(d.last) <= retryWithin {
		return alerts.Raise(api.Condition{Name: api.AlertGC, Cids: api.NewCidList(alerts.CauseOf(d.why).Cid),
			Message: "garbage collection has been deferred for more than an hour: " + d.why.Error()})
	}
	return nil
}

// Needed reports which unpinned CIDs a pending pin may still depend on. On a node whose GC respects
// only its own pins, these must stay pinned.
func (g *Guard) Needed(ctx context.Context, cids []cid.Cid) ([]bool, error) {
	if _, err := g.refresh(ctx, latest); err != nil {
		return nil, err
	}
	if g.short(ctx) {
		g.yield()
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

// Unpinned returns the unpinned roots that incomplete pins may still need, limited to those
// unpinned after the given log index, and the index through which the list is complete. It reads
// only the local pinset.
func (g *Guard) Unpinned(after uint64) (roots []cid.Cid, through uint64, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.catchUp(); err != nil {
		return nil, 0, err
	}
	for c, index := range g.incomplete.unpinned {
		if index > after {
			roots = append(roots, c)
		}
	}
	return roots, g.incomplete.seen, nil
}

// Incomplete returns the pins that are pending or have stalled. It reads only the local pinset.
func (g *Guard) Incomplete() (map[cid.Cid]bool, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.catchUp(); err != nil {
		return nil, err
	}
	pins := make(map[cid.Cid]bool, len(g.incomplete.pins))
	for c := range g.incomplete.pins {
		pins[c] = true
	}
	return pins, nil
}

// catchUp applies the pinset's changes for a running GC, and fails without a horizon. The caller holds mu.
func (g *Guard) catchUp() error {
	g.used = time.Now()
	if err := g.incomplete.follow(); err != nil {
		return err
	}
	if g.incomplete.horizon == 0 {
		return api.Errorf(api.CodeUnavailable,
			"the pinset changes too fast to determine which unpinned content pending pins need; run the GC again")
	}
	return nil
}

// latest is a placeholder log index that means the pinset's current one.
const latest = math.MaxUint64

// refresh polls the holders of pending pins and advances the horizon towards an index, which it
// returns. For latest it also polls stalled pins and looks for complete local copies.
func (g *Guard) refresh(ctx context.Context, towards uint64) (target uint64, err error) {
	thorough := towards == latest
	select {
	case g.polling <- struct{}{}:
		defer func() { <-g.polling }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	if err := checkCurrent(ctx, g.deps.Cluster); err != nil {
		return 0, err
	}
	checker := newStallChecker(g.absence, g.deps.View(), g.deps.Tracker)
	if checker.short = g.short(ctx); g.deps.forAllPeers {
		checker.full = func() bool { return true }
	}
	scanned := false
	if err := g.update(func(in *incomplete) { scanned = in.seen > 0 }); err != nil {
		return 0, err
	}
	if !scanned {
		if err := g.scan(ctx, checker); err != nil {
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
		return 0, api.Errorf(api.CodeUnavailable, "the pinset changes too fast to determine which pins are pending; try again later")
	}
	if err := g.poll(ctx, checker, cids, thorough); err != nil {
		return 0, err
	}
	return target, g.update((*incomplete).advance)
}

// update applies all pinset changes and then calls change, holding mu.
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
func (g *Guard) scan(ctx context.Context, checker *stallChecker) error {
	found := incomplete{pinset: g.deps.Pinset, seen: g.deps.Pinset.Applied(), pins: map[cid.Cid]*entry{}, unpinned: map[cid.Cid]uint64{}}
	if g.deps.Node != nil {
		found.self, found.rootOf = g.deps.self, map[cid.Cid]cid.Cid{}
	}
	var batch []api.Pin
	flush := func() error {
		for _, pin := range batch {
			found.pins[pin.Cid.Cid] = &entry{revision: pin.Revision}
			found.noteShard(pin)
		}
		infos := g.statuses(ctx, batch)
		if checker.unplaced = g.unplaced(ctx, batch, infos); checker.short {
			checker.rootless = g.rootless(ctx, batch, infos)
		}
		err := found.record(checker, batch, infos)
		batch = batch[:0]
		return err
	}
	for pin, err := range g.deps.Pinset.Pins(api.PinFilter{}) {
		if batch = append(batch, pin); err == nil && len(batch) == batchSize {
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

// poll queries the holders of some incomplete pins.
func (g *Guard) poll(ctx context.Context, checker *stallChecker, cids []cid.Cid, thorough bool) error {
	var tooMany error
	for batch := range slices.Chunk(cids, batchSize) {
		var pins []api.Pin
		for _, c := range batch {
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
		if checker.unplaced = g.unplaced(ctx, pins, infos); checker.short {
			checker.rootless = g.rootless(ctx, pins, infos)
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		g.mu.Lock()
		tooMany = g.incomplete.record(checker, pins, infos)
		g.mu.Unlock()
	}
	if tooMany != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.incomplete.reset()
	}
	return tooMany
}

// statuses queries other peers only for pins that are incomplete here. A single-block pin counts as
// complete, because Roots keeps the root of every pin (INV-SOURCE); that does not hold for a node
// that keeps only its own pins. A pin in the state sharded counts too, because each shard is tracked
// itself, and so does one in another state whose shards are readable.
func (g *Guard) statuses(ctx context.Context, pins []api.Pin) map[cid.Cid]copies.Reports {
	infos, shards := map[cid.Cid]copies.Reports{}, statusWithShards(ctx, g.deps.Cluster, pins, layout.Layout.ShardsMayHaveAll)
	for _, pin := range pins {
		if layout.Of(pin).ShardsHaveAll() || copies.In(shards[pin.Cid.Cid]).ShardsReadable() || g.isShardWithoutPin(pin) ||
			g.deps.Node != nil && (pin.Cid.Type() == cid.Raw || pin.Mode == api.ModeDirect) {
			infos[pin.Cid.Cid] = asComplete()
		}
	}
	ask := statusquery.Over(g.deps.Cluster)
	for _, holdings := range []func(context.Context, ...api.Pin) []api.GlobalPinInfo{ask.LocalHoldings, ask.Holdings} {
		pins = slices.DeleteFunc(slices.Clone(pins), func(pin api.Pin) bool { return infos[pin.Cid.Cid].HasCopy() })
		for _, info := range holdings(ctx, pins...) {
			infos[info.Cid.Cid] = copies.In(info)
		}
	}
	g.addDecodable(ctx, pins, infos)
	return infos
}

// addLocalCopies marks a pin complete if all its blocks are on this peer, even if it is not a
// holder. Roots keeps such a copy (INV-SOURCE), so the pin needs nothing else from here.
func (g *Guard) addLocalCopies(ctx context.Context, pins []api.Pin, infos map[cid.Cid]copies.Reports) {
	for _, pin := range pins {
		if infos[pin.Cid.Cid].HasCopy() {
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

// asComplete returns the status of a pin that needs no unpinned content from this peer.
func asComplete() copies.Reports { return copies.Reports{Complete: 1} }

package pintracker

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/scrub"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// Config configures a Tracker. A zero field takes its default.
type Config struct {
	Self       peer.ID       // this peer's ID; required
	Workers    int           // concurrent fetches beyond a pin's first block; 0 scales with the load
	Memory     int64         // memory limit of the process in bytes, which bounds that scaling; 0 if unknown
	Patience   time.Duration // a fetch fails after receiving no block for this long; default 2m
	RetryMin   time.Duration // initial retry backoff, doubled after each failure; default 10s
	RetryMax   time.Duration // maximum retry backoff; default 1h
	DeadAfter  int           // failures after which a pin is retried only every DeadDelay; default 12
	DeadDelay  time.Duration // default 6h
	PinMost    uint64        // maximum pin size in bytes; 0 means no limit
	CacheBytes int64         // largest cache size of the status store; default 16 MiB
	ScrubEvery time.Duration // period in which all pinned blocks are read once; default 30 days, negative for manual only
	ScrubBytes int           // maximum scrub rate in bytes per second; default 32 MiB
	// KeepLayout keeps a status store that Holdfast's first release wrote in its old format, so that
	// the peer can be rolled back, until UpgradeLayout is called. Until then, new pins share one queue
	// instead of taking turns by namespace or name prefix.
	KeepLayout bool
	Rand       *rand.Rand // source of jitter, not to be shared; randomly seeded if nil
}

// Fixed tuning parameters.
const (
	batchSize        = 500                    // pins per call of Node.Pin or Node.Unpin
	maxFetched       = 4 * batchSize          // fetched pins that may wait for Node.Pin
	parkAfter        = 3 * time.Second        // a fetch that receives no block for this long is parked: it frees its worker
	parkedPerWorker  = 8                      // parked fetches allowed per worker; the excess is cancelled
	minParkedTime    = 10 * time.Second       // an excess parked fetch still gets this long to receive a block
	probesPerWorker  = 8                      // fetches of a first block allowed per worker
	slotsPerWorker   = 16                     // fetches allowed per worker that are at their first block or wait for a worker
	youngPinAge      = 24 * time.Hour         // pins younger than this are fetched before older ones
	diskFullPause    = 30 * time.Second       // no new fetches for this long after a full disk
	batchDelay       = time.Millisecond / 2   // delay between rounds, so that work accumulates into batches
	busyBatchDelay   = 5 * time.Millisecond   // delay after a round that started at least busyThreshold fetches
	busyThreshold    = 16                     // fetches started in one round that count as high load
	goroutineIdle    = time.Second            // an idle fetch goroutine exits after this long
	pinInterval      = 100 * time.Millisecond // between Node.Pin calls under load: each syncs the disk and delays the Raft log
	busyPinCount     = 32                     // pins per pinInterval that count as load
	maxReleaseChecks = 32                     // concurrent calls of Deps.Released
	shutdownGrace    = 10 * time.Second       // time for Node.Pin and Node.Unpin to finish at shutdown
	syncDelay        = 5 * time.Second        // delay from a write to the next sync of the store
	startupCheckTime = 2 * time.Second        // time spent checking the node's pins before statuses are served
	nodePollInterval = 10 * time.Second       // between repository checks, and between retries of failed node calls
	recoverTimeout   = 2 * time.Second        // how long Recover waits for its check
)

// Tracker makes the node converge to the pinset. Its methods are safe for concurrent use.
type Tracker struct {
	reconciler *reconciler
	repoCheck  *repoCheck
	follower   *follower
	fetcher    *fetcher
	workers    *workerPool
	pinner     *pinner
	unpinner   *unpinner
	scrubber   *scrub.Scrubber
	orphans    *orphanScanner
	recounter  *recounter
	maxPinSize uint64
}

// New opens the status store and returns a Tracker. The caller must call Close after Run has returned.
func New(cfg Config, deps Deps) (*Tracker, error) {
	if cfg.Self == "" || deps.Source == nil || deps.Node == nil || deps.Dir == "" {
		return nil, errors.New("pintracker: Self, Source, Node and Dir are required")
	}
	cfg.setDefaults()
	deps.setDefaults()
	records, err := store.Open(deps.FS, deps.Dir, cfg.CacheBytes, deps.Logger)
	if err != nil {
		return nil, err
	}
	if !cfg.KeepLayout {
		if err := records.Upgrade(); err != nil {
			return nil, errors.Join(err, records.Close())
		}
	}
	r := &reconciler{self: cfg.Self, source: deps.Source, store: records, clock: clock{wall: deps.Wall},
		outcomes: newOutcomes(cfg.Self, deps.Events, deps.Logger), toFetch: newSignal(), toUnpin: newSignal(), toDiff: newSignal(), toSync: newSignal(),
		toFollow: newSignal(), toPin: newSignal(),
		policy: record.Policy{RetryMin: cfg.RetryMin, RetryMax: cfg.RetryMax, DeadDelay: cfg.DeadDelay,
			DeadAfter: uint64(cfg.DeadAfter), YoungFor: youngPinAge, Rand: cfg.Rand, Self: cfg.Self, OneLane: records.OldLayout,
			NamespaceLanes: deps.NamespaceLanes, ClaimsOn: deps.Peer.ClaimsOn, QuotasBind: deps.Peer.QuotasBind},
		ops: map[string]*op{}, finding: deps.Peer.Store.Finding}
	r.policy.Ahead = r.clock.ahead
	pinned := pinnedRecords{reconciler: r, logger: deps.Logger}
	// A lost disk can affect millions of pins, so they are not logged one by one.
	lossSearch := scrub.NewLossSearch(lossRecords{pinnedRecords{r, slog.New(slog.DiscardHandler)}}, deps.Node, deps.Logger)
	scrubber := scrub.New(scrub.Config{Every: cfg.ScrubEvery, Bytes: cfg.ScrubBytes, Packs: deps.Peer.Store.Packs, DefaultRate: deps.Peer.DefaultScrubRate},
		pinned, lossSearch.CorruptOnly(), deps.Logger)
	r.onRepeated, r.onRepaired, r.onPinned = scrubber.Repeated, scrubber.Repaired, scrubber.Fetched
	workers := workersFor(cfg, deps.Held)
	workers.sourceTimeout = deps.Peer.SourceTimeout
	outage := &nodeOutage{node: deps.Node}
	pinner := &pinner{reconciler: r, node: deps.Node, outage: outage, wake: newSignal()}
	unpinner := &unpinner{reconciler: r, node: deps.Node, orphans: deps.Strays, released: deps.Released, mayUnpin: deps.MayUnpin,
		needed: deps.Needed, outage: outage, wake: r.toUnpin}
	shallow := &shallowCopies{reconciler: r, node: deps.Node, unpinner: unpinner, current: deps.Current,
		measureSharded: deps.MeasureSharded, unmeasured: make(chan api.Pin, maxUnmeasured)}
	check := &repoCheck{pinned: pinned, node: deps.Node, scrubber: scrubber, lossSearch: lossSearch, losses: deps.Peer.Store.Losses,
		logger: deps.Logger, verified: make(chan struct{})}
	deps.Peer.NeverStored = check.neverStored
	return &Tracker{
		maxPinSize: cfg.PinMost, reconciler: r, scrubber: scrubber, workers: workers, pinner: pinner,
		repoCheck: check,
		follower:  &follower{reconciler: r, source: deps.Source, logger: deps.Logger, wake: r.toDiff},
		fetcher: &fetcher{reconciler: r, node: deps.Node, updater: deps.Updater, holders: deps.Holders, workers: workers,
			pinner: pinner, shallow: shallow, outage: outage, wake: r.toFetch},
		unpinner:  unpinner,
		recounter: &recounter{reconciler: r, node: deps.Node, bytesPerSecond: cfg.ScrubBytes, queue: make(chan api.Cid, maxUnmeasured)},
		orphans:   &orphanScanner{reconciler: r, node: deps.Strays, current: deps.Current, logger: deps.Logger},
	}, nil
}

func (cfg *Config) setDefaults() {
	cfg.Patience = cmp.Or(cfg.Patience, 2*time.Minute)
	cfg.RetryMin = cmp.Or(cfg.RetryMin, 10*time.Second)
	cfg.RetryMax = cmp.Or(cfg.RetryMax, time.Hour)
	cfg.DeadAfter = cmp.Or(cfg.DeadAfter, 12)
	cfg.DeadDelay = cmp.Or(cfg.DeadDelay, 6*time.Hour)
	cfg.CacheBytes = cmp.Or(cfg.CacheBytes, 16<<20)
	cfg.ScrubEvery = cmp.Or(cfg.ScrubEvery, 30*24*time.Hour)
	cfg.ScrubBytes = cmp.Or(cfg.ScrubBytes, 32<<20)
	if cfg.Rand == nil {
		cfg.Rand = rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
	}
}

// Close closes the status store. Later status requests fail with api.CodeUnavailable.
func (t *Tracker) Close() error { return t.reconciler.store.Close() }

// Recognized returns a channel that is closed once the records are known to describe the node's
// repository. No pin is reported as pinned before that.
func (t *Tracker) Recognized() <-chan struct{} { return t.repoCheck.verified }

// Run pins and unpins until ctx is cancelled, and returns when all its goroutines have exited. The
// next Run resumes interrupted work. It returns nil after cancellation; any error comes from the
// store or the source and is fatal to the peer.
func (t *Tracker) Run(ctx context.Context) error {
	if err := t.reconciler.requeueInterrupted(); err != nil {
		return err
	}
	if err := t.reconciler.retryTooLarge(t.maxPinSize); err != nil {
		return err
	}
	rest, err := t.repoCheck.verify(ctx)
	if err != nil || ctx.Err() != nil {
		return err
	}
	g, gctx := errgroup.WithContext(ctx)
	// The scrubber and the repository checks do not need the pinset, which may lag until there is a leader.
	g.Go(func() error { return t.reconciler.syncLoop(gctx) })
	g.Go(func() error { return t.scrubber.ResumeCheckPins(gctx, rest) })
	g.Go(func() error { return worker.Essential("scrub", t.scrubber.Run).Run(gctx) })
	g.Go(func() error { return t.repoCheck.lossSearch.Run(gctx) })
	g.Go(func() error { return t.repoCheck.watch(gctx) })
	if index := t.follower.catchUp(gctx); gctx.Err() == nil {
		t.follower.requestDiff()
		g.Go(func() error { return t.follower.follow(gctx, index) })
		g.Go(func() error { return t.follower.runDiffs(gctx) })
		g.Go(func() error { return worker.Essential("fetcher", t.fetcher.run).Run(gctx) })
		g.Go(func() error { return t.fetcher.shallow.run(gctx) })
		g.Go(func() error { return t.recounter.run(gctx) })
		g.Go(func() error { return worker.Essential("pinner", t.pinner.run).Run(gctx) })
		g.Go(func() error { return worker.Essential("unpinner", t.unpinner.run).Run(gctx) })
		g.Go(func() error { return t.orphans.run(gctx) })
		g.Go(func() error { return t.retryFoundCopies(gctx) })
	}
	err = g.Wait()
	t.pinner.clear()
	if stopped := errors.Join(t.reconciler.requeueInterrupted(), t.scrubber.Save()); err == nil {
		err = stopped
	}
	return err
}

// OldLayout reports whether the status store still has the layout of the first release; see
// Config.KeepLayout.
func (t *Tracker) OldLayout() bool { return t.reconciler.store.OldLayout() }

// UpgradeLayout moves the status store to the current layout, after which the first release
// refuses to open it. It may be called while the tracker runs.
func (t *Tracker) UpgradeLayout() error { return t.reconciler.store.Upgrade() }

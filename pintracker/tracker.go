package pintracker

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/scrub"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// Config bounds the work. The zero value of a field takes its default.
type Config struct {
	Self       peer.ID       // this peer, as pins are allocated to it; required
	Workers    int           // fetches at one time that receive more than the first block of a pin; 0: as many as have something to do, see crew
	Memory     int64         // bytes that the process may take, by which Workers go if they are not given; 0: not known
	Patience   time.Duration // a fetch that gets no block for so long has failed; 2 min
	RetryMin   time.Duration // delay after the first failure, doubled with each further one; 10 s
	RetryMax   time.Duration // longest of those delays; 1 h
	DeadAfter  int           // after so many failures a pin is retried only every DeadDelay; 12
	DeadDelay  time.Duration // 6 h
	PinMost    uint64        // bytes of the largest pin that the node fetches; 0: no limit
	CacheBytes int64         // of the status store; 16 MiB
	ScrubEvery time.Duration // all blocks of all pins are read once in this time; 30 days. Negative: only when somebody wants it
	ScrubBytes int           // in a second that a scrub reads at most; 32 MiB
	// KeepLayout leaves a status store of the first release in its layout until UpgradeLayout.
	// Until then, groups of pins do not take turns.
	KeepLayout bool
	Rand       *rand.Rand // for jitter; nil: seeded by the system. Used by this tracker alone
}

// What is not worth a knob.
const (
	batchSize  = 500                    // pins in one call of Node.Pin or Node.Unpin
	maxFetched = 4 * batchSize          // pins that are fetched and wait for Node.Pin
	parkAfter  = 3 * time.Second        // without a block for so long, a fetch takes no worker
	parkedPer  = 8                      // parked fetches per worker, beside those that wait for less than
	leastTry   = 10 * time.Second       // for a block
	smallPer   = 8                      // fetches per worker that look for the first block of a pin
	queuedPer  = 16                     // the same and those that wait for a worker, per worker
	youngPin   = 24 * time.Hour         // pins younger than this go before a backlog
	spacePause = 30 * time.Second       // no new fetches after the disk was full
	breath     = time.Millisecond / 2   // between rounds, so that a round has something to batch
	longBreath = 5 * time.Millisecond   // after a round that began as many as a crowd
	crowd      = 16                     // fetches in a round: then many pins come, one by one
	relayIdle  = time.Second            // a goroutine without a fetch ends
	pinEvery   = 100 * time.Millisecond // between calls of Node.Pin when pins are many: each syncs the disk, for which the log waits as well
	manyPins   = 32                     // in that time
	askAtOnce  = 32                     // questions at a time whether a pin that moved may be dropped
	stopGrace  = 10 * time.Second       // Node.Pin and Node.Unpin may finish when the tracker stops
	keepWithin = 5 * time.Second        // a record is on disk after so long, if the disk is quick
	surveyTime = 2 * time.Second        // of looking for the node's pins before anything is said of them
	lookAgain  = 10 * time.Second       // after the repository could not be asked
	recoverFor = 2 * time.Second        // Recover waits so long for what is found
)

// Tracker makes the node converge to the pinset. All its methods may be called
// at any time from any goroutine.
type Tracker struct {
	ledger      *ledger
	recognition *recognition
	follower    *follower
	fetcher     *fetcher
	workers     *workers
	pinner      *pinner
	unpinner    *unpinner
	scrubber    *scrub.Scrubber
	strays      *strays
	pinMost     uint64
}

// New opens the status store. Close must be called in the end, after Run returned.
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
	l := &ledger{self: cfg.Self, source: deps.Source, store: records, clock: clock{wall: deps.Wall},
		outcomes: newOutcomes(cfg.Self, deps.Events), toFetch: newSignal(), toUnpin: newSignal(), toDiff: newSignal(), toKeep: newSignal(),
		policy: record.Policy{RetryMin: cfg.RetryMin, RetryMax: cfg.RetryMax, DeadDelay: cfg.DeadDelay,
			DeadAfter: uint64(cfg.DeadAfter), YoungFor: youngPin, Rand: cfg.Rand, Self: cfg.Self, OneLane: records.OldLayout},
		ops: map[string]*op{}}
	pinned := claims{ledger: l, logger: deps.Logger}
	scrubber := scrub.New(scrub.Config{Every: cfg.ScrubEvery, Bytes: cfg.ScrubBytes}, pinned, deps.Node, deps.Logger)
	l.repeated, l.mended, l.fetched = scrubber.Repeated, scrubber.Mended, scrubber.Fetched
	workers := workersFor(cfg, deps.Held)
	away := &absence{node: deps.Node}
	pinner := &pinner{ledger: l, node: deps.Node, absence: away, wake: newSignal()}
	return &Tracker{
		pinMost: cfg.PinMost, ledger: l, scrubber: scrubber, workers: workers, pinner: pinner,
		recognition: &recognition{claims: pinned, node: deps.Node, scrubber: scrubber, logger: deps.Logger, known: make(chan struct{})},
		follower:    &follower{ledger: l, source: deps.Source, logger: deps.Logger, wake: l.toDiff},
		fetcher:     &fetcher{ledger: l, node: deps.Node, updater: deps.Updater, holders: deps.Holders, workers: workers, pinner: pinner, absence: away, wake: l.toFetch},
		unpinner:    &unpinner{ledger: l, node: deps.Node, strays: deps.Strays, released: deps.Released, allowed: deps.MayUnpin, needed: deps.Needed, absence: away, wake: l.toUnpin},
		strays:      &strays{ledger: l, node: deps.Strays, current: deps.Current, logger: deps.Logger},
	}, nil
}

func (cfg *Config) setDefaults() {
	setDefault(&cfg.Patience, 2*time.Minute)
	setDefault(&cfg.RetryMin, 10*time.Second)
	setDefault(&cfg.RetryMax, time.Hour)
	setDefault(&cfg.DeadAfter, 12)
	setDefault(&cfg.DeadDelay, 6*time.Hour)
	setDefault(&cfg.CacheBytes, 16<<20)
	setDefault(&cfg.ScrubEvery, 30*24*time.Hour)
	setDefault(&cfg.ScrubBytes, 32<<20)
	if cfg.Rand == nil {
		cfg.Rand = rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
	}
}

func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// Close closes the status store; everything that asks for a status afterwards
// gets an error with code unavailable.
func (t *Tracker) Close() error { return t.ledger.store.Close() }

// Recognized is closed when this peer knows that its records are about the
// repository that the node has open. Before that nothing is called pinned.
func (t *Tracker) Recognized() <-chan struct{} { return t.recognition.known }

// Run converges until ctx ends, and returns when everything it started is
// gone. What was under way is taken up again by the next Run. The error is nil
// when ctx ended, else it is one of the store or the source, which a peer
// cannot go on with.
func (t *Tracker) Run(ctx context.Context) error {
	if err := t.ledger.reset(); err != nil {
		return err
	}
	if err := t.ledger.retryLarge(t.pinMost); err != nil {
		return err
	}
	rest, err := t.recognition.recognize(ctx)
	if err != nil || ctx.Err() != nil {
		return err
	}
	g, gctx := errgroup.WithContext(ctx)
	// What keeps the records true needs no pinset, which may be behind until there is a leader.
	g.Go(func() error { return t.ledger.keep(gctx) })
	g.Go(func() error { return t.scrubber.SurveyRest(gctx, rest) })
	g.Go(func() error { return t.scrubber.Run(gctx) })
	g.Go(func() error { return t.recognition.watch(gctx) })
	if index := t.follower.catchUp(gctx); gctx.Err() == nil {
		t.follower.compareAll()
		g.Go(func() error { return t.follower.follow(gctx, index) })
		g.Go(func() error { return t.follower.diffs(gctx) })
		g.Go(func() error { return t.fetcher.run(gctx) })
		g.Go(func() error { return t.pinner.run(gctx) })
		g.Go(func() error { return t.unpinner.run(gctx) })
		g.Go(func() error { return t.strays.run(gctx) })
	}
	err = g.Wait()
	t.pinner.drop()
	if stopped := errors.Join(t.ledger.reset(), t.scrubber.Leave()); err == nil {
		err = stopped
	}
	return err
}

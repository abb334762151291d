package scrub

import (
	"cmp"
	"context"
	"iter"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packscrub"
)

// Pinned identifies the status record of a pinned CID. Since is when it was pinned (Records.Tick).
type Pinned struct {
	Key   string // binary CID
	Since int64
}

// Records gives access to the pinned records. Keys are binary CIDs.
type Records interface {
	// Pinned returns the page of pinned records that follows the key after. The page is empty at the end.
	Pinned(after string) ([]Pinned, error)
	// Lookup returns a pinned pin and the tick at which it was pinned. It reports false if there is no
	// such record or it is about to change.
	Lookup(key string) (pin api.Pin, since int64, ok bool, err error)
	// MarkLost requeues a pin, unless its record changed after since, and reports whether it did. why
	// is shown to users.
	MarkLost(key string, since int64, why error) (bool, error)
	// Sync makes earlier calls of MarkLost durable.
	Sync() error
	// Size returns the pins, blocks and bytes of all pinned records, including those under repair.
	Size() api.Amount
	// Progress returns the text last passed to SetProgress, also across restarts. A crash may lose a
	// write that was not durable.
	Progress() (string, error)
	SetProgress(text string, durable bool) error
	// Tick returns a strictly increasing time in Unix nanoseconds.
	Tick() int64
}

// paceFunc receives the blocks and bytes read since its last call, and may block.
type paceFunc = func(ctx context.Context, blocks int, bytes uint64) error

// Node is the IPFS node; see pintracker.Repository.
type Node interface {
	RepoID(ctx context.Context) (string, error) // fails while the node is unavailable
	Kept(ctx context.Context, cids []cid.Cid) ([]bool, error)
	Check(ctx context.Context, pin api.Pin, from uint64, pace paceFunc) (missing cid.Cid, err error)
	Below(ctx context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error
	Damaged() []cid.Cid
	DamageFound() <-chan struct{}
}

// Config sets the speed of the full scrub.
type Config struct {
	Every time.Duration // period in which every pin is read once; 0 or less for manual only
	Bytes int           // maximum bytes per second, even when behind schedule

	Packs       packscrub.Packs // nil for an external node
	DefaultRate bool            // Bytes is the default, which does not apply to a node with packs
}

// Fixed tuning parameters.
const (
	smallBlock          = 32 << 10         // bytes that cost as much disk time as one block read
	minByteRate         = 1 << 20          // bytes per second; low enough to be unnoticeable
	scheduledPause      = 3                // seconds of pause per second of reading in a scheduled scrub
	requestedPause      = 1                // seconds of pause per second of reading in a requested scrub
	maxBackground       = 1 << 14          // queued background checks; more trigger a full scrub
	backgroundBlockRate = 1000             // blocks per second for background checks
	backgroundByteRate  = 32 << 20         // bytes per second for them: a third of an old disk's throughput
	corruptBlockRate    = 5000             // blocks per second after corruption was found
	corruptByteRate     = 64 << 20         // bytes per second after corruption was found
	repairGrace         = time.Second      // time for the pins found first to be repaired before all are scanned
	corruptPollInterval = time.Hour        // between polls for corrupt blocks
	rescanInterval      = 24 * time.Hour   // before all pins are read again for the same unrepaired blocks
	saveInterval        = time.Minute      // between saves of the progress; a crash repeats this much
	retryDelay          = 10 * time.Second // after a failed call to the node
	maxAttempts         = 3                // per pin, if the node is available but the check fails
)

// Scrubber verifies pins: single pins on request, all pins when the node finds corruption, and all
// pins periodically at a low rate.
type Scrubber struct {
	cfg           Config
	records       Records
	node          Node
	logger        *slog.Logger
	progress      progress
	queue         checkQueue
	holes         holes
	failing       atomic.Int32  // consecutive pins that could not be checked although the node was available
	fullRequested chan struct{} // signals that a full scrub was requested

	stragglers stragglers
	searchDone chan struct{} // signals the end of a search for new corruption
}

// New returns a Scrubber that verifies the pins in records against node. Run starts it.
func New(cfg Config, records Records, node Node, logger *slog.Logger) *Scrubber {
	s := &Scrubber{cfg: cfg, records: records, node: node, logger: logger, queue: newCheckQueue(), fullRequested: make(chan struct{}, 1),
		stragglers: stragglers{added: make(chan struct{}, 1), since: maxTick}, searchDone: make(chan struct{}, 1)}
	s.progress = progress{records: records, every: cfg.Every, queue: &s.queue}
	return s
}

// Run verifies pins until ctx is cancelled, and then returns nil. Any error comes from Records.
// Call Save afterwards.
func (s *Scrubber) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.runRequests(ctx) })
	g.Go(func() error { return s.runBackground(ctx) })
	g.Go(func() error { return s.runSearches(ctx) })
	g.Go(func() error { return s.runQuickScrubs(ctx) })
	g.Go(func() error { return s.runFullScrubs(ctx) })
	return g.Wait()
}

// Save durably stores the scrub's progress and the pending checks for the next Run. Call it after
// the last call of Repeated or Repaired.
func (s *Scrubber) Save() error { return s.progress.update(true, func(*round) bool { return true }) }

// Repeated queues a background check of a pin that a user requested again. If too many are queued,
// it requests one full scrub instead, so that repeating a million pins stays cheap. It does not
// block or call Records.
func (s *Scrubber) Repeated(key string) {
	s.checkLater(key, 0)
}

// Repaired queues a check of the rest of a repaired pin. The previous check stopped at the first
// missing block, and corruption often affects several. It does not block.
func (s *Scrubber) Repaired(key string) {
	if from, useful := s.holes.resumeAt(key); useful {
		s.checkLater(key, from)
		s.queue.markAwaited(key)
	}
}

// RequestFull requests a check of every block of every pin at full speed. A paused scrub stays paused.
func (s *Scrubber) RequestFull() { wake(s.fullRequested) }

// Verify checks a pin ahead of others and reports whether it is incomplete. After timeout it
// returns false, and the check continues in the background; see Annotate.
func (s *Scrubber) Verify(key string, timeout time.Duration) (lost bool, err error) {
	req := s.queue.addRequest(key, timeout)
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-req.done:
		return req.lost, req.err
	case <-timer.C:
		return false, nil
	}
}

// runRequests serves the calls of Verify.
func (s *Scrubber) runRequests(ctx context.Context) error {
	for ctx.Err() == nil {
		req := s.queue.nextRequest()
		if req == nil {
			await(ctx, s.queue.requestAdded)
			continue
		}
		err := s.serve(ctx, req)
		s.queue.endRequest()
		close(req.done)
		if err != nil {
			return err
		}
	}
	return nil
}

// serve checks a pin until the request times out. It leaves the rest to a background check, so that
// a very large pin does not block other requests.
func (s *Scrubber) serve(ctx context.Context, req *request) (err error) {
	short, cancel := context.WithTimeout(ctx, req.timeout)
	defer cancel()
	var read uint64
	req.lost, req.err, err = s.check(short, req.key, 0, func(ctx context.Context, blocks int, _ uint64) error {
		read += uint64(blocks)
		return ctx.Err()
	})
	if err == nil && !req.lost && short.Err() != nil {
		req.err = nil
		s.checkLater(req.key, read)
	}
	return err
}

func (s *Scrubber) runBackground(ctx context.Context) error {
	speed := &throttle{blocks: backgroundBlockRate, bytes: backgroundByteRate}
	for ctx.Err() == nil {
		key, begin, ok := s.queue.nextBackground()
		if !ok {
			await(ctx, s.queue.backgroundAdded)
			continue
		}
		var failed error
		_, err := s.checkWithRetry(ctx, key, begin, func(ctx context.Context, blocks int, bytes uint64) error {
			s.queue.advance(blocks)
			if failed = s.progress.saveIfDue(); failed != nil {
				return failed
			}
			return speed.wait(ctx, blocks, bytes)
		})
		from := s.queue.endCurrent()
		if err = cmp.Or(err, failed); err != nil {
			return err
		}
		if ctx.Err() != nil {
			s.checkLater(key, from)
		}
	}
	return nil
}

// checkLater queues a background check that starts after from blocks, or requests a full scrub if
// the queue is full.
func (s *Scrubber) checkLater(key string, from uint64) {
	if !s.queue.addBackground(key, from) {
		s.RequestFull()
	}
}

func await(ctx context.Context, wake <-chan struct{}) {
	select {
	case <-wake:
	case <-ctx.Done():
	}
}

func wake(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

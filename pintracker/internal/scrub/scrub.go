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
)

// Pinned is a pin that is called so.
type Pinned struct {
	Key   string // the bytes of its CID
	Since int64
}

// Ledger says what is called pinned. CIDs are given by their bytes.
type Ledger interface {
	// Pinned returns the next pins that are called so after one; none: that was
	// the last.
	Pinned(after string) ([]Pinned, error)
	// Claim returns a pin that is called pinned, and since when. It is false when
	// there is none, or when it is about to become something else.
	Claim(key string) (pin api.Pin, since int64, is bool, err error)
	// Lose takes back a claim, unless there has been another since, and has the
	// pin fetched again. It says whether it did. why is shown to users.
	Lose(key string, since int64, why error) (bool, error)
	// Keep makes durable what was taken back so far.
	Keep() error
	// Held is how much all of them are, with those that are fetched again.
	Held() api.Amount
	// Progress is the text that SetProgress was last given, also before a restart. A
	// crash may take back what was not durable.
	Progress() (string, error)
	SetProgress(text string, durable bool) error
	// Tick is the time, in Unix nanoseconds, which never goes back.
	Tick() int64
}

// Node has the blocks.
type Node interface {
	RepoID(ctx context.Context) (string, error) // an error while the node is away
	Kept(ctx context.Context, cids []cid.Cid) ([]bool, error)
	Check(ctx context.Context, pin api.Pin, from uint64, pace func(ctx context.Context, blocks int, bytes uint64) error) (missing cid.Cid, err error)
	Below(ctx context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error
	Damaged() []cid.Cid
	DamageFound() <-chan struct{}
}

// Config says how fast the slow scrub is.
type Config struct {
	Every time.Duration // it reads everything once in this time; 0: only when somebody wants it
	Bytes int           // in a second that it reads at most, be it behind or not
}

// What is not worth a knob.
const (
	smallBlock  = 32 << 10         // bytes that cost a disk as much as a block by itself
	leastBytes  = 1 << 20          // in a second: a scrub need not be slower to be felt by nobody
	idleRest    = 3                // seconds for each one of reading that a scrub rests which nobody waits for
	askedRest   = 1                // and one that somebody has started
	maxRepeated = 1 << 14          // pins that were pinned again and wait for a look; more make it a scrub
	askedPace   = 1000             // blocks in a second for those, at most
	askedBytes  = 32 << 20         // and bytes: a third of what an old disk can read
	damagePace  = 5000             // blocks in a second when damage was found
	damageBytes = 64 << 20         // and bytes
	damageGrace = time.Second      // for the pins that were found at once to be mended, before all are looked at
	damageWait  = time.Hour        // until the next look whether there is damage
	damageAgain = 24 * time.Hour   // until all pins are looked at again for the same damage, which nobody mends
	noteEvery   = time.Minute      // how much of the slow scrub a crash may repeat
	lookAgain   = 10 * time.Second // after the node could not be asked
	pinTries    = 3                // of a pin for which a node that is there breaks off its answers
)

// Scrubber looks at pins: at single ones when somebody asks, at all of them when
// there is damage, and slowly at all of them all the time.
type Scrubber struct {
	cfg     Config
	ledger  Ledger
	node    Node
	logger  *slog.Logger
	course  course
	waiting questions
	holes   holes
	failing atomic.Int32  // pins in a row that could not be looked at, though the node is there
	all     chan struct{} // all pins are to be looked at soon

	stragglers stragglers
	searched   chan struct{} // a search for new damage has ended
}

// New makes a Scrubber.
func New(cfg Config, ledger Ledger, node Node, logger *slog.Logger) *Scrubber {
	s := &Scrubber{cfg: cfg, ledger: ledger, node: node, logger: logger, waiting: newQuestions(), all: make(chan struct{}, 1),
		stragglers: stragglers{came: make(chan struct{}, 1), since: lastTick}, searched: make(chan struct{}, 1)}
	s.course = course{ledger: ledger, every: cfg.Every, beside: &s.waiting}
	return s
}

// Run looks until ctx ends; then it returns nil. An error is one of the ledger. Leave is to be
// called after it.
func (s *Scrubber) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.answer(ctx) })
	g.Go(func() error { return s.beside(ctx) })
	g.Go(func() error { return s.search(ctx) })
	g.Go(func() error { return s.quick(ctx) })
	g.Go(func() error { return s.slow(ctx) })
	return g.Wait()
}

// Leave makes durable how far it is, and what waits for a look: that is left to the next Run, also
// of another process. It is for when nobody calls Repeated or Mended any more.
func (s *Scrubber) Leave() error { return s.course.use(true, func(*round) bool { return true }) }

// Repeated has a pin looked at when there is time for it. Too many make it a scrub
// of all: a list of a million repeated pins shall cost next to nothing. It returns
// at once, and asks the Ledger nothing.
func (s *Scrubber) Repeated(key string) {
	s.later(key, 0)
}

// Mended has the rest of a pin looked at of which a look had found a block missing, now that it was
// fetched again: damage rarely comes alone, and the look has ended there. It returns at once.
func (s *Scrubber) Mended(key string) {
	if from, useful := s.holes.behind(key); useful {
		s.later(key, from)
	}
}

// All has every pin looked at soon, unless that is paused.
func (s *Scrubber) All() { wake(s.all) }

// Ask has a pin looked at before others, and waits for a while for what is found:
// whether something of it was lost, or why that is not known.
func (s *Scrubber) Ask(key string, patience time.Duration) (lost bool, err error) {
	q := s.waiting.ask(key, patience)
	timer := time.NewTimer(patience)
	defer timer.Stop()
	select {
	case <-q.done:
		return q.lost, q.err
	case <-timer.C:
		return false, nil
	}
}

// answer looks at what somebody waits for.
func (s *Scrubber) answer(ctx context.Context) error {
	for ctx.Err() == nil {
		q := s.waiting.nextAsked()
		if q == nil {
			await(ctx, s.waiting.toAnswer)
			continue
		}
		err := s.begin(ctx, q)
		close(q.done)
		if err != nil {
			return err
		}
	}
	return nil
}

// begin looks at a pin for as long as somebody waits. What is left of it then is read beside, or
// a pin of terabytes would hold up whoever asks for others.
func (s *Scrubber) begin(ctx context.Context, q *question) (err error) {
	short, cancel := context.WithTimeout(ctx, q.patience)
	defer cancel()
	var read uint64
	q.lost, q.err, err = s.check(short, q.key, 0, func(ctx context.Context, blocks int, _ uint64) error {
		read += uint64(blocks)
		return ctx.Err()
	})
	if err == nil && !q.lost && short.Err() != nil {
		q.err = nil
		s.later(q.key, read)
	}
	return err
}

// beside looks at what nobody waits for.
func (s *Scrubber) beside(ctx context.Context) error {
	slowly := &pace{blocks: askedPace, bytes: askedBytes}
	for ctx.Err() == nil {
		key, begin, is := s.waiting.nextRepeated()
		if !is {
			await(ctx, s.waiting.toRead)
			continue
		}
		var failed error
		_, err := s.checkNext(ctx, key, begin, func(ctx context.Context, blocks int, bytes uint64) error {
			s.waiting.went(blocks)
			if failed = s.course.note(); failed != nil {
				return failed
			}
			return slowly.wait(ctx, blocks, bytes)
		})
		from := s.waiting.leave()
		if err = cmp.Or(err, failed); err != nil {
			return err
		}
		if ctx.Err() != nil {
			s.later(key, from)
		}
	}
	return nil
}

// later has a pin looked at beside, behind so many blocks. Too many make it a scrub of all.
func (s *Scrubber) later(key string, from uint64) {
	if !s.waiting.repeat(key, from) {
		s.All()
	}
}

func await(ctx context.Context, wake <-chan struct{}) {
	select {
	case <-wake:
	case <-ctx.Done():
	}
}

// wake makes a goroutine look again; it is enough to tell it once.
func wake(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

package scrub

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packscrub"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// progress guards and persists the current round, which the scrub goroutine and API calls share.
type progress struct {
	records Records
	every   time.Duration
	queue   *checkQueue // its background checks are saved with the round

	deadline atomic.Pointer[time.Time] // of the round; alerts read it without waiting for a save
	marking  sync.RWMutex              // held for reading from marking a pin lost to counting it, and for writing to end the round

	mu          sync.Mutex
	loaded      bool
	round       round
	savedAt     time.Time
	interrupt   context.CancelFunc // interrupts the scrub goroutine so that it rereads the round; may be nil
	resumedAt   time.Time          // when the round last started or resumed
	resumedFrom float64            // fraction read at that time
	total       Totals
	counted     map[string]bool // pins in round.Lost since the round last resumed; up to maxBackground
}

// Totals holds the scrub counters since the process started, and the progress of the current round.
type Totals struct {
	Blocks, Bytes uint64    // read by full scrubs
	Lost          uint64    // pins found incomplete
	Part          float64   // progress of the current or last round, from 0 to 1
	Ended         time.Time // end of the last completed round; zero if none
}

// update calls do with the round locked, loading it on first use. It saves the round if do returns
// true, with a sync if durable is set.
func (p *progress) update(durable bool, do func(*round) (keep bool)) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	clamped := false
	if !p.loaded {
		text, err := p.records.Progress()
		if err != nil {
			return err
		}
		p.round, p.loaded = decodeRound(text), true
		for _, pin := range p.round.Pending {
			p.queue.addBackground(string(pin.Key), pin.From)
		}
		clamped = p.round.fixClockSkew(p.records.Tick())
	}
	keep := do(&p.round)
	p.deadline.Store(new(p.round.deadline(p.every)))
	if !keep && !clamped {
		return nil
	}
	p.round.Pending = p.queue.pending()
	text, err := p.round.encode()
	if err != nil {
		return err
	}
	p.savedAt = time.Now()
	return p.records.SetProgress(text, durable)
}

// addRead counts blocks verified of the current pin, and saves the round every saveInterval. inPacks of
// the bytes were read with their packs.
func (p *progress) addRead(blocks int, bytes, inPacks uint64) error {
	return p.update(false, func(r *round) bool {
		r.Within += uint64(blocks)
		r.Read.Blocks += uint64(blocks)
		r.Read.Bytes += bytes
		p.total.Blocks += uint64(blocks)
		p.total.Bytes += bytes - inPacks
		return time.Since(p.savedAt) >= saveInterval
	})
}

// countLost counts a pin that the round has found incomplete, once. p.mu must be held.
func (p *progress) countLost(key string) {
	if p.counted[key] {
		return
	}
	if p.counted == nil {
		p.counted = map[string]bool{}
	}
	if len(p.counted) < maxBackground {
		p.counted[key] = true
	}
	p.round.Lost++
	p.total.Lost++
}

// resetEstimate starts a new measurement of the round's speed. p.mu must be held.
func (p *progress) resetEstimate() {
	p.resumedAt, p.resumedFrom = time.Now(), p.round.fraction(p.records.Size())
}

// endRound completes the round, unless a request has interrupted it through ctx.
func (p *progress) endRound(ctx context.Context) error {
	p.marking.Lock()
	defer p.marking.Unlock()
	return p.update(true, func(r *round) bool {
		if ctx.Err() == nil {
			r.end(p.records.Tick(), p.records.Size())
		}
		return true
	})
}

// saveIfDue saves the round and the background checks if saveInterval has passed.
func (p *progress) saveIfDue() error {
	return p.update(false, func(*round) bool { return time.Since(p.savedAt) >= saveInterval })
}

// redirect applies change to the round and interrupts the scrub goroutine so that it sees the
// change. It always returns true, which tells update to save the round. p.mu must be held.
func (p *progress) redirect(change func(now int64)) bool {
	change(p.records.Tick())
	if p.interrupt != nil {
		p.interrupt()
	}
	return true
}

// runFullScrubs periodically reads every block of every pin at a low rate, to find silent data loss
// while other peers still have the blocks.
func (s *Scrubber) runFullScrubs(ctx context.Context) error {
	for ctx.Err() == nil {
		if err := s.step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// clockInterval is how soon a waiting scrub notices that the clock was set forward.
const clockInterval = 10 * time.Minute

// step waits until the next full scrub is due or runs the current one, until it ends or a start or
// pause request interrupts it.
func (s *Scrubber) step(ctx context.Context) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	p, wait := &s.progress, time.Duration(0)
	var current round
	err := p.update(false, func(r *round) (begins bool) {
		p.interrupt = end
		now := s.records.Tick()
		if wait = r.dueIn(now, p.every); wait > 0 {
			return false
		}
		if begins = !r.Running; begins {
			r.begin(now, false)
		}
		r.Paused = 0
		p.resetEstimate()
		current, p.counted = *r, nil
		return begins
	})
	switch {
	case err != nil:
		return err
	case wait > 0:
		backoff.Sleep(ctx, min(wait, clockInterval))
		return nil
	}
	s.scrubPacks(ctx, current)
	return s.scrubRemaining(ctx)
}

func (s *Scrubber) scrubRemaining(ctx context.Context) error {
	speed := &throttle{}
	for ctx.Err() == nil {
		var after string
		err := s.progress.update(false, func(r *round) bool {
			after = string(r.After)
			s.setRate(speed, r)
			return false
		})
		if err != nil {
			return err
		}
		page, err := s.records.Pinned(after)
		if err != nil {
			return err
		}
		if len(page) == 0 {
			if s.cfg.Packs != nil {
				s.cfg.Packs.EndRound(ctx)
			}
			return s.progress.endRound(ctx)
		}
		for _, e := range page {
			if err := s.scrubPin(ctx, e.Key, speed); err != nil || ctx.Err() != nil {
				return err
			}
		}
	}
	return nil
}

func (s *Scrubber) scrubPin(ctx context.Context, key string, speed *throttle) error {
	var from uint64
	var check packscrub.Check
	failed := s.progress.update(false, func(r *round) bool {
		from, check.Round = r.beginPin(key), packscrub.Round(r.Begun)
		return false
	})
	if failed != nil {
		return failed
	}
	lost, err := s.checkWithRetry(packscrub.WithCheck(ctx, &check), key, from, func(ctx context.Context, blocks int, bytes uint64) error {
		lookups, inPacks := check.TakeLookups()
		lookups, inPacks = min(lookups, blocks), min(inPacks, bytes) // a failed attempt may have left some
		if failed = s.progress.addRead(blocks, bytes, inPacks); failed != nil {
			return failed
		}
		return speed.waitWithLookups(ctx, blocks-lookups, bytes-inPacks, lookups)
	})
	if err = cmp.Or(err, failed); err != nil || ctx.Err() != nil {
		return err
	}
	return s.progress.update(false, func(r *round) bool {
		if r.endPin(key); lost {
			s.progress.countLost(key)
		}
		return time.Since(s.progress.savedAt) >= saveInterval
	})
}

// Control starts or pauses the full scrub as req specifies, and returns its state.
func (s *Scrubber) Control(req api.ScrubRequest) (api.Scrub, error) {
	if err := req.Validate(); err != nil {
		return api.Scrub{}, err
	}
	var out api.Scrub
	p := &s.progress
	err := p.update(true, func(r *round) bool {
		changed := false
		switch {
		case req.Start:
			changed = p.redirect(r.start)
		case req.Pause:
			changed = p.redirect(func(now int64) { r.Paused = now + int64(cmp.Or(req.For, api.DefaultScrubPause)) })
		}
		out = p.status(s.records.Tick())
		return changed
	})
	return out, err
}

// status returns the state of the round for users. p.mu must be held.
func (p *progress) status(now int64) api.Scrub {
	r, held := &p.round, p.records.Size()
	out := api.Scrub{State: api.ScrubWaiting, Read: clamp(r.verified(held), held), Held: held, PinsLost: r.Lost, Last: r.Last}
	if r.Begun != 0 {
		began := time.Unix(0, r.Begun).UTC()
		out.Began = &began
	}
	wait := r.dueIn(now, p.every)
	if wait > 0 && wait < never {
		next := time.Unix(0, now+int64(wait)).UTC()
		out.Next = &next
	}
	switch {
	case wait > 0 && r.Paused > now:
		out.State = api.ScrubPaused
	case wait == 0:
		out.State = api.ScrubRunning
		passed, part := time.Since(p.resumedAt), r.fraction(held)
		if done := part - p.resumedFrom; !p.resumedAt.IsZero() && passed >= time.Second && done > 0 {
			left := (1 - part) / done * passed.Seconds()
			out.SecondsLeft = &left
		}
	}
	return out
}

// clamp limits read to held, since pins that were read may have been removed.
func clamp(read, held api.Amount) api.Amount {
	return api.Amount{Pins: min(read.Pins, held.Pins), Blocks: min(read.Blocks, held.Blocks), Bytes: min(read.Bytes, held.Bytes)}
}

// Period returns the time between two scheduled scrubs.
func (s *Scrubber) Period() time.Duration { return s.progress.every }

// Late returns when a full scrub should have ended, and whether that time has passed. It does not block.
func (s *Scrubber) Late() (deadline time.Time, late bool) {
	if at := s.progress.deadline.Load(); at != nil && !at.IsZero() {
		return *at, time.Unix(0, s.records.Tick()).After(*at)
	}
	return time.Time{}, false
}

// Total returns the scrub counters since the process started and the progress of the current round.
func (s *Scrubber) Total() Totals {
	p := &s.progress
	p.mu.Lock()
	defer p.mu.Unlock()
	out := p.total
	out.Part = p.round.fraction(s.records.Size())
	if p.round.Last != nil {
		out.Ended = p.round.Last.Ended
	}
	return out
}

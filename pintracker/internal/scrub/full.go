package scrub

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// progress guards and persists the current round, which the scrub goroutine and API calls share.
type progress struct {
	records Records
	every   time.Duration
	queue   *checkQueue // its background checks are saved with the round

	mu          sync.Mutex
	loaded      bool
	round       round
	savedAt     time.Time
	interrupt   context.CancelFunc // interrupts the scrub goroutine so that it rereads the round; may be nil
	resumedAt   time.Time          // when the round last started or resumed
	resumedFrom float64            // fraction read at that time
	total       Totals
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
func (c *progress) update(durable bool, do func(*round) (keep bool)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	clamped := false
	if !c.loaded {
		text, err := c.records.Progress()
		if err != nil {
			return err
		}
		c.round, c.loaded = decodeRound(text), true
		for _, pin := range c.round.Pending {
			c.queue.addBackground(string(pin.Key), pin.From)
		}
		clamped = c.round.fixClockSkew(c.records.Tick())
	}
	if keep := do(&c.round); !keep && !clamped {
		return nil
	}
	c.round.Pending = c.queue.pending()
	text, err := c.round.encode()
	if err != nil {
		return err
	}
	c.savedAt = time.Now()
	return c.records.SetProgress(text, durable)
}

// addRead counts blocks read of the current pin, and saves the round every saveInterval.
func (c *progress) addRead(blocks int, bytes uint64) error {
	return c.update(false, func(r *round) bool {
		r.Within += uint64(blocks)
		r.Read.Blocks += uint64(blocks)
		r.Read.Bytes += bytes
		c.total.Blocks += uint64(blocks)
		c.total.Bytes += bytes
		return time.Since(c.savedAt) >= saveInterval
	})
}

// saveIfDue saves the round and the background checks if saveInterval has passed.
func (c *progress) saveIfDue() error {
	return c.update(false, func(*round) bool { return time.Since(c.savedAt) >= saveInterval })
}

// redirect applies change to the round and interrupts the scrub goroutine. It returns true, for
// update. p.mu must be held.
func (c *progress) redirect(change func(now int64)) bool {
	change(c.records.Tick())
	if c.interrupt != nil {
		c.interrupt()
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

// step waits for the next round or runs the current one, until it ends or is redirected.
func (s *Scrubber) step(ctx context.Context) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	c, wait := &s.progress, time.Duration(0)
	err := c.update(false, func(r *round) (begins bool) {
		c.interrupt = end
		now := s.records.Tick()
		if wait = r.dueIn(now, c.every); wait > 0 {
			return false
		}
		if begins = !r.Running; begins {
			*r = round{Begun: now, Running: true, Last: r.Last}
		}
		r.Paused = 0
		c.resumedAt, c.resumedFrom = time.Now(), r.fraction(s.records.Size())
		return begins
	})
	switch {
	case err != nil:
		return err
	case wait > 0:
		backoff.Sleep(ctx, wait)
		return nil
	}
	return s.scrubRemaining(ctx)
}

// scrubRemaining reads the remaining pins of the round.
func (s *Scrubber) scrubRemaining(ctx context.Context) error {
	speed := &throttle{}
	for ctx.Err() == nil {
		var after string
		err := s.progress.update(false, func(r *round) bool {
			after = string(r.After)
			s.setRate(speed, r.Requested)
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
			return s.progress.update(true, func(r *round) bool {
				r.end(s.records.Tick())
				return true
			})
		}
		for _, e := range page {
			if err := s.scrubPin(ctx, e.Key, speed); err != nil || ctx.Err() != nil {
				return err
			}
		}
	}
	return nil
}

// scrubPin reads the remaining blocks of a pin.
func (s *Scrubber) scrubPin(ctx context.Context, key string, speed *throttle) error {
	var from uint64
	failed := s.progress.update(false, func(r *round) bool {
		from = r.beginPin(key)
		return false
	})
	if failed != nil {
		return failed
	}
	lost, err := s.checkWithRetry(ctx, key, from, func(ctx context.Context, blocks int, bytes uint64) error {
		if failed = s.progress.addRead(blocks, bytes); failed != nil {
			return failed
		}
		return speed.wait(ctx, blocks, bytes)
	})
	if err == nil {
		err = failed
	}
	if err != nil || ctx.Err() != nil {
		return err
	}
	return s.progress.update(false, func(r *round) bool {
		if r.endPin(key, lost); lost {
			s.progress.total.Lost++
		}
		return time.Since(s.progress.savedAt) >= saveInterval
	})
}

// setRate sets the throttle from the configuration. A scheduled scrub spreads its reads over the
// period; twice the mean rate of blocks and of bytes suffices for any mix of block sizes.
func (s *Scrubber) setRate(speed *throttle, requested bool) {
	speed.blocks, speed.bytes, speed.pauseRatio = max(1, s.cfg.Bytes/smallBlock), s.cfg.Bytes, requestedPause
	if requested {
		return
	}
	held, seconds := s.records.Size(), s.cfg.Every.Seconds()
	speed.bytes = min(speed.bytes, max(minByteRate, int(2*float64(held.Bytes)/seconds)))
	speed.blocks = min(speed.blocks, max(minByteRate/smallBlock, int(2*float64(held.Blocks)/seconds)))
	speed.pauseRatio = scheduledPause
}

// Control starts or pauses the full scrub as req specifies, and returns its state.
func (s *Scrubber) Control(req api.ScrubRequest) (api.Scrub, error) {
	if err := req.Validate(); err != nil {
		return api.Scrub{}, err
	}
	var out api.Scrub
	c := &s.progress
	err := c.update(true, func(r *round) bool {
		changed := false
		switch {
		case req.Start:
			changed = c.redirect(r.start)
		case req.Pause:
			changed = c.redirect(func(now int64) { r.Paused = now + int64(cmp.Or(req.For, api.DefaultScrubPause)) })
		}
		out = c.status(s.records.Tick())
		return changed
	})
	return out, err
}

// status returns the state of the round for users. p.mu must be held.
func (c *progress) status(now int64) api.Scrub {
	r, held := &c.round, c.records.Size()
	out := api.Scrub{State: api.ScrubWaiting, Read: clamp(r.Read, held), Held: held, PinsLost: r.Lost, Last: r.Last}
	if r.Begun != 0 {
		began := time.Unix(0, r.Begun).UTC()
		out.Began = &began
	}
	wait := r.dueIn(now, c.every)
	if wait > 0 && wait < never {
		next := time.Unix(0, now+int64(wait)).UTC()
		out.Next = &next
	}
	switch {
	case wait > 0 && r.Paused > now:
		out.State = api.ScrubPaused
	case wait == 0:
		out.State = api.ScrubRunning
		passed, part := time.Since(c.resumedAt), r.fraction(held)
		if done := part - c.resumedFrom; !c.resumedAt.IsZero() && passed >= time.Second && done > 0 {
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

// Total returns the current Totals.
func (s *Scrubber) Total() Totals {
	c := &s.progress
	c.mu.Lock()
	defer c.mu.Unlock()
	out := c.total
	out.Part = c.round.fraction(s.records.Size())
	if c.round.Last != nil {
		out.Ended = c.round.Last.Ended
	}
	return out
}

package scrub

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// course is the round that is under way, for who reads and for who asks.
type course struct {
	ledger Ledger
	every  time.Duration
	beside *questions // their pins are kept with the round

	mu     sync.Mutex
	loaded bool
	at     round
	noted  time.Time
	turn   context.CancelFunc // ends what is done now, to look again what shall be; nil: nothing is
	began  time.Time          // when it last went on, and
	from   float64            // how much was read by then
	total  Totals
}

// Totals are what scrubs have done since the process started, and how the present one is.
type Totals struct {
	Blocks, Bytes uint64    // read
	Lost          uint64    // pins that were not whole
	Part          float64   // of the present or last one, from 0 to 1
	Ended         time.Time // when the last one was through; zero: never
}

// use runs do with the round, which is kept afterwards: durably, if that is asked for.
func (c *course) use(durable bool, do func(*round) (keep bool)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	righted := false
	if !c.loaded {
		text, err := c.ledger.Progress()
		if err != nil {
			return err
		}
		c.at, c.loaded = decodeRound(text), true
		for _, pin := range c.at.Unread {
			c.beside.repeat(string(pin.Key), pin.From)
		}
		righted = c.at.right(c.ledger.Tick())
	}
	if keep := do(&c.at); !keep && !righted {
		return nil
	}
	c.at.Unread = c.beside.unread()
	text, err := c.at.encode()
	if err != nil {
		return err
	}
	c.noted = time.Now()
	return c.ledger.SetProgress(text, durable)
}

// read counts what was read of a pin. It is written now and then.
func (c *course) read(blocks int, bytes uint64) error {
	return c.use(false, func(r *round) bool {
		r.Within += uint64(blocks)
		r.Read.Blocks += uint64(blocks)
		r.Read.Bytes += bytes
		c.total.Blocks += uint64(blocks)
		c.total.Bytes += bytes
		return time.Since(c.noted) >= noteEvery
	})
}

// note writes the round now and then, and with it what is read beside.
func (c *course) note() error {
	return c.use(false, func(*round) bool { return time.Since(c.noted) >= noteEvery })
}

// turnTo changes the round, and has who reads look again what there is to do. Under mu.
func (c *course) turnTo(change func(now int64)) bool {
	change(c.ledger.Tick())
	if c.turn != nil {
		c.turn()
	}
	return true
}

// slow reads all blocks of all pins, again and again, so slowly that nobody feels
// it: what is lost without anybody having read it is found, and fetched from others
// while they have it.
func (s *Scrubber) slow(ctx context.Context) error {
	for ctx.Err() == nil {
		if err := s.takeTurn(ctx); err != nil {
			return err
		}
	}
	return nil
}

// takeTurn waits, or reads, until there is another thing to do.
func (s *Scrubber) takeTurn(ctx context.Context) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	c, wait := &s.course, time.Duration(0)
	err := c.use(false, func(r *round) (begins bool) {
		c.turn = end
		now := s.ledger.Tick()
		if wait = r.due(now, c.every); wait > 0 {
			return false
		}
		if begins = !r.Running; begins {
			*r = round{Begun: now, Running: true, Last: r.Last}
		}
		r.Paused = 0
		c.began, c.from = time.Now(), r.part(s.ledger.Held())
		return begins
	})
	switch {
	case err != nil:
		return err
	case wait > 0:
		backoff.Sleep(ctx, wait)
		return nil
	}
	return s.goOn(ctx)
}

// goOn looks at the pins that are left.
func (s *Scrubber) goOn(ctx context.Context) error {
	speed := &pace{}
	for ctx.Err() == nil {
		var after string
		err := s.course.use(false, func(r *round) bool {
			after = string(r.After)
			s.set(speed, r.Asked)
			return false
		})
		if err != nil {
			return err
		}
		page, err := s.ledger.Pinned(after)
		if err != nil {
			return err
		}
		if len(page) == 0 {
			return s.course.use(true, func(r *round) bool {
				r.end(s.ledger.Tick())
				return true
			})
		}
		for _, e := range page {
			if err := s.read(ctx, e.Key, speed); err != nil || ctx.Err() != nil {
				return err
			}
		}
	}
	return nil
}

// read reads the blocks of a pin that are left.
func (s *Scrubber) read(ctx context.Context, key string, speed *pace) error {
	var from uint64
	failed := s.course.use(false, func(r *round) bool {
		from = r.enter(key)
		return false
	})
	if failed != nil {
		return failed
	}
	lost, err := s.checkNext(ctx, key, from, func(ctx context.Context, blocks int, bytes uint64) error {
		if failed = s.course.read(blocks, bytes); failed != nil {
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
	return s.course.use(false, func(r *round) bool {
		if r.leave(key, lost); lost {
			s.course.total.Lost++
		}
		return time.Since(s.course.noted) >= noteEvery
	})
}

// set makes a pace what the settings say. Left to itself a scrub spreads its reads
// over the time until the next one. Twice the mean of blocks and of bytes is enough
// for any mix of them.
func (s *Scrubber) set(speed *pace, asked bool) {
	speed.blocks, speed.bytes, speed.rest = max(1, s.cfg.Bytes/smallBlock), s.cfg.Bytes, askedRest
	if asked {
		return
	}
	held, seconds := s.ledger.Held(), s.cfg.Every.Seconds()
	speed.bytes = min(speed.bytes, max(leastBytes, int(2*float64(held.Bytes)/seconds)))
	speed.blocks = min(speed.blocks, max(leastBytes/smallBlock, int(2*float64(held.Blocks)/seconds)))
	speed.rest = idleRest
}

// Steer starts or pauses the scrub of all pins, if it is asked to, and tells how that
// is.
func (s *Scrubber) Steer(req api.ScrubRequest) (api.Scrub, error) {
	if err := req.Validate(); err != nil {
		return api.Scrub{}, err
	}
	var out api.Scrub
	c := &s.course
	err := c.use(true, func(r *round) bool {
		changed := false
		switch {
		case req.Start:
			changed = c.turnTo(r.start)
		case req.Pause:
			changed = c.turnTo(func(now int64) { r.Paused = now + int64(cmp.Or(req.For, api.DefaultScrubPause)) })
		}
		out = c.tell(s.ledger.Tick())
		return changed
	})
	return out, err
}

// tell is how the round is. Under mu.
func (c *course) tell(now int64) api.Scrub {
	r, held := &c.at, c.ledger.Held()
	out := api.Scrub{State: api.ScrubWaiting, Read: upTo(r.Read, held), Held: held, PinsLost: r.Lost, Last: r.Last}
	if r.Begun != 0 {
		began := time.Unix(0, r.Begun).UTC()
		out.Began = &began
	}
	wait := r.due(now, c.every)
	if wait > 0 && wait < never {
		next := time.Unix(0, now+int64(wait)).UTC()
		out.Next = &next
	}
	switch {
	case wait > 0 && r.Paused > now:
		out.State = api.ScrubPaused
	case wait == 0:
		out.State = api.ScrubRunning
		passed, part := time.Since(c.began), r.part(held)
		if done := part - c.from; !c.began.IsZero() && passed >= time.Second && done > 0 {
			left := (1 - part) / done * passed.Seconds()
			out.SecondsLeft = &left
		}
	}
	return out
}

// upTo is an amount without what goes beyond another: pins that were read may be gone.
func upTo(read, held api.Amount) api.Amount {
	return api.Amount{Pins: min(read.Pins, held.Pins), Blocks: min(read.Blocks, held.Blocks), Bytes: min(read.Bytes, held.Bytes)}
}

// Total tells what was read since the process started, how far the present round is,
// and when the last one ended.
func (s *Scrubber) Total() Totals {
	c := &s.course
	c.mu.Lock()
	defer c.mu.Unlock()
	out := c.total
	out.Part = c.at.part(s.ledger.Held())
	if c.at.Last != nil {
		out.Ended = c.at.Last.Ended
	}
	return out
}

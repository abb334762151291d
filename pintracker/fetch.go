package pintracker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// fetcher gets the blocks of what waits, as much of it at a time as there are
// workers, and hands it on to the pinner.
type fetcher struct {
	ledger  *ledger
	node    Node
	updater Updater // nil: there is none
	holders Holders
	workers *workers
	pinner  *pinner
	absence *absence
	wake    signal

	// These are of the goroutine of run alone.
	queues [record.ClassCount]*store.Queue // of the classes of fetches
	turn   uint
}

// run starts fetches as they fall due and as workers become free.
func (f *fetcher) run(ctx context.Context) error {
	running := &relay{next: make(chan func())}
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // first, or nobody would tell the running ones
	for _, class := range best {
		f.queues[class] = store.NewQueue(class)
	}
	failed := make(chan error, 1)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case err := <-failed:
			return err
		case <-f.wake:
		case <-timer.C:
		}
		f.workers.park(time.Now())
		if f.absence.lasts(ctx) {
			timer.Reset(awayLook)
			continue
		}
		started, wait, err := f.start(ctx)
		if err != nil {
			return err
		}
		for _, work := range started {
			running.run(ctx, func() {
				if err := work(); err != nil {
					select {
					case failed <- err:
					default: // one is enough to stop
					}
				}
			})
		}
		timer.Reset(wait)
		f.ledger.outcomes.queue(f.ledger.queued())
		if len(started) >= crowd {
			backoff.Sleep(ctx, longBreath)
		} else if len(started) > 0 {
			backoff.Sleep(ctx, breath)
		}
	}
}

// relay runs fetches in goroutines that take the next one when they have ended one: the stack of a
// new goroutine has to grow, which takes longer than all else that it does for a small pin.
type relay struct {
	sync.WaitGroup
	next chan func()
}

func (r *relay) run(ctx context.Context, work func()) {
	select {
	case r.next <- work:
	default: // none is free
		r.Go(func() { r.serve(ctx, work) })
	}
}

func (r *relay) serve(ctx context.Context, work func()) {
	idle := time.NewTimer(0)
	defer idle.Stop()
	for {
		work()
		idle.Reset(relayIdle)
		select {
		case work = <-r.next:
		case <-idle.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// start takes what is due, as many as there are workers free, and returns the
// work, and how long to wait before looking again unasked.
func (f *fetcher) start(ctx context.Context) (started []func() error, wait time.Duration, err error) {
	err = f.ledger.change(func(b *store.Batch) error {
		now := f.ledger.clock.tick()
		aside := map[string]bool{} // moved in this batch, which the queues do not see yet
		for f.pinner.waiting() < maxFetched {
			may, some := f.workers.free(time.Now())
			if !some {
				break
			}
			next, p, err := f.choose(may, now)
			if err != nil {
				return err
			}
			if next == nil {
				break
			}
			if aside[p.Cid] {
				continue
			}
			fctx, cancel := context.WithCancelCause(ctx)
			next.cancel = cancel
			o, err := f.ledger.begin(b, p, next, now)
			if o == nil {
				cancel(nil)
				if err != nil {
					return err
				}
				aside[p.Cid] = true
				continue
			}
			f.workers.begin(o.fetch)
			started = append(started, func() error { return f.fetch(ctx, fctx, o) })
		}
		wait = f.workers.wait(time.Now(), time.Hour)
		for _, class := range best {
			wait = f.queues[class].Wait(now, wait)
		}
		return nil
	})
	return started, wait, err
}

// choose takes the next place, of a class that may have another worker, and returns the fetch
// that it is for; nil: there is none.
func (f *fetcher) choose(may [record.ClassCount]bool, now int64) (*fetch, store.Place, error) {
	turn := f.turn + 1
	for _, c := range inTurn(turn) {
		if !may[c] {
			continue
		}
		queue := f.queues[c]
		p, found, err := queue.Peek(f.ledger.store, now, f.workers.begun)
		if err != nil {
			return nil, p, err
		}
		if !found {
			continue
		}
		f.turn = turn
		newest := p.Waited(now) > soon && f.workers.newest(c, p.Lane)
		if newest {
			last, found, err := queue.Newest(f.ledger.store, now)
			if err != nil {
				return nil, p, err
			}
			if newest = found; found {
				p = last
			}
		}
		if !newest {
			queue.Pop()
		}
		return &fetch{class: c, lane: p.Lane, newest: newest, asked: time.Now().Add(-p.Waited(now)), begun: time.Now()}, p, nil
	}
	return nil, store.Place{}, nil
}

// more waits until a fetch may get more than the first block of its pin.
func (f *fetcher) more(ctx context.Context, one *fetch) error {
	turn := f.workers.want(one)
	f.wake.wake() // another may begin
	select {
	case <-turn:
	case <-ctx.Done():
		return ctx.Err()
	}
	for f.absence.noticed() { // it would only find out, too
		one.progress(0, 0) // it keeps its worker, or all would have one when the node is back
		if !backoff.Sleep(ctx, awayLook) {
			return ctx.Err()
		}
	}
	return nil
}

// get has the node fetch a pin: what is new in it, where it was made from another one that is
// pinned here.
func (f *fetcher) get(ctx context.Context, o *op) error {
	asked := false
	more := func(ctx context.Context) error {
		if asked {
			return nil
		}
		asked = true
		return f.more(ctx, o.fetch)
	}
	holders := f.holders(o.pin)
	if f.updater != nil && o.pin.PinUpdate.Defined() && o.pin.Mode == api.ModeRecursive && o.rec.Loss == "" {
		losses := f.ledger.lost()
		was, whole, err := f.ledger.former(o.pin.PinUpdate)
		if err != nil {
			return err
		}
		if whole {
			if err := f.updater.FetchUpdate(ctx, o.pin, was, holders, o.fetch.progress, more); err != nil {
				return err
			}
			if f.ledger.lost() == losses { // else it may be that one, or a part of it
				return nil
			}
		}
	}
	return f.node.Fetch(ctx, o.pin, holders, o.fetch.progress, more)
}

// after is what users read of it, when so many blocks had come before.
func (s stalled) after(came uint64) error {
	text := s.Error() + ": no peer that is reachable has it"
	if came > 0 {
		text = fmt.Sprintf("%s came, and then none for %s: no peer that is reachable has the rest", english.Plural(int(came), "block", ""), time.Duration(s).Round(time.Second))
	}
	return api.Errorf(api.CodeUnavailable, "%s", text).Because(api.ReasonOfSilence(came))
}

// fetch runs one fetch, whose own context is fctx, and ends or passes on its
// operation.
func (f *fetcher) fetch(ctx, fctx context.Context, o *op) error {
	defer o.fetch.cancel(nil)
	err := f.get(fctx, o)
	if silence := stalled(0); err != nil && errors.As(context.Cause(fctx), &silence) {
		err = silence.after(o.fetch.blocks.Load())
	}
	away := f.absence.explains(fctx, err) && o.fetch.blocks.Load() == 0 // else it may be what brings the node down
	off := !f.ledger.endFetch(o) || ctx.Err() != nil || away
	if err == nil && !off {
		f.pinner.add(o)
	}
	if err != nil && api.CodeOf(err) == api.CodeNoSpace {
		f.workers.pause(spacePause) // trying all others would only fail them, too
	}
	f.workers.end(o.fetch)
	f.wake.wake()
	if err == nil && !off {
		return nil
	}
	return f.ledger.settle([]*op{o}, func(o *op, rec record.Record, now int64) record.Record {
		had := rec.Blocks
		o.observe(&rec)
		if off {
			return aborted(ctx, rec, now)
		}
		rec = f.ledger.policy.Failed(rec, api.StatusPinError, err, now)
		if came := o.fetch.blocks.Load(); rec.Reason == api.ReasonNoProgress || rec.Reason == api.ReasonNoProviders {
			rec.Reason = api.ReasonOfSilence(came)
			if came > 0 && came <= had { // an earlier attempt got as far
				rec.Reason = api.ReasonIncomplete
			}
		}
		return rec
	})
}

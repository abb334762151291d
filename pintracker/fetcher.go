package pintracker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
	"github.com/holdfast-ipfs/holdfast/internal/trackerseam"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// fetcher fetches queued pins concurrently, within the limits of the worker pool, and passes them
// to the pinner.
type fetcher struct {
	reconciler *reconciler
	node       Node
	updater    Updater // may be nil
	holders    Holders
	workers    *workerPool
	pinner     *pinner
	shallow    *shallowCopies
	outage     *nodeOutage
	wake       signal

	// Used only by the goroutine of run.
	queues [record.ClassCount]*store.Queue // nil for classes that are not fetched
	turn   uint
}

// run starts fetches as they become due and as slots become free.
func (f *fetcher) run(ctx context.Context) error {
	running := &goroutinePool{next: make(chan func())}
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // must run before Wait, to stop the running fetches
	for _, class := range classesByPriority {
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
		if f.outage.ongoing(ctx) {
			timer.Reset(outagePollInterval)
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
					default: // the first error stops the loop
					}
				}
			})
		}
		worker.Report(ctx, nil)
		timer.Reset(wait)
		f.reconciler.outcomes.reportQueued(f.reconciler.queued())
		if len(started) >= busyThreshold {
			backoff.Sleep(ctx, busyBatchDelay)
		} else if len(started) > 0 {
			backoff.Sleep(ctx, batchDelay)
		}
	}
}

// goroutinePool reuses goroutines between fetches. Growing the stack of a new goroutine costs more
// than all other work for a small pin.
type goroutinePool struct {
	sync.WaitGroup
	next chan func()
}

func (p *goroutinePool) run(ctx context.Context, work func()) {
	select {
	case p.next <- work:
	default: // no idle goroutine
		p.Go(func() { p.serve(ctx, work) })
	}
}

func (p *goroutinePool) serve(ctx context.Context, work func()) {
	idle := time.NewTimer(0)
	defer idle.Stop()
	for {
		work()
		idle.Reset(goroutineIdle)
		select {
		case work = <-p.next:
		case <-idle.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// start dequeues as many due pins as there are free slots. It returns their work functions and the
// time until it should be called again.
func (f *fetcher) start(ctx context.Context) (started []func() error, wait time.Duration, err error) {
	err = f.reconciler.update(func(b *store.Batch) error {
		now := f.reconciler.clock.tick()
		requeued := map[string]bool{} // requeued in this batch, which the queues cannot see yet
		for f.pinner.pending() < maxFetched {
			allowed, some := f.workers.startable(time.Now())
			if !some {
				break
			}
			next, p, err := f.dequeue(allowed, now)
			if err != nil {
				return err
			}
			if next == nil {
				break
			}
			if requeued[p.Cid] {
				continue
			}
			fctx, cancel := context.WithCancelCause(ctx)
			next.cancel = cancel
			o, err := f.reconciler.begin(b, p, next, now)
			if o == nil {
				cancel(nil)
				if err != nil {
					return err
				}
				requeued[p.Cid] = true
				continue
			}
			if o.fetch.namespace = o.pin.Namespace; o.rec.Claims.Shared {
				o.fetch.namespace = api.AllNamespaces
			}
			f.workers.begin(o.fetch)
			started = append(started, func() error { return f.fetch(ctx, fctx, o) })
		}
		wait = f.workers.nextWake(time.Now(), time.Hour)
		for _, class := range classesByPriority {
			wait = f.queues[class].Wait(now, wait)
		}
		return nil
	})
	return started, wait, err
}

// dequeue takes the next due item from one of the allowed classes and returns a fetch for it, or
// nil if there is none.
func (f *fetcher) dequeue(allowed [record.ClassCount]bool, now int64) (*fetch, store.Item, error) {
	turn := f.turn + 1
	for _, c := range classOrder(turn) {
		load := f.workers.loadOf(c, allowed)
		if load == nil {
			continue
		}
		queue := f.queues[c]
		p, found, err := queue.Peek(f.reconciler.store, now, load)
		if err != nil {
			return nil, p, err
		}
		if !found {
			continue
		}
		f.turn = turn
		newest := p.Waited(now) > newestAfter && f.workers.takeNewest(c, p.Lane)
		if newest {
			last, found, err := queue.Newest(f.reconciler.store, now)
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
		return &fetch{class: c, lane: p.Lane, newest: newest, dueAt: time.Now().Add(-p.Waited(now)), startedAt: time.Now(),
			wall: f.reconciler.clock.wall}, p, nil
	}
	return nil, store.Item{}, nil
}

// awaitWorker blocks until a fetch is granted one of the limited worker slots, which it needs to go
// beyond its first block, and the IPFS node is available.
func (f *fetcher) awaitWorker(ctx context.Context, waiter *fetch) error {
	turn := f.workers.request(waiter)
	f.wake.wake() // this fetch is past its first block, so another may start
	select {
	case <-turn:
	case <-ctx.Done():
		return ctx.Err()
	}
	for f.outage.detected() { // the node is unavailable, so the fetch would only fail
		waiter.progress(0, 0) // count as active: parked fetches free their workers, so all would run at once when the node is back
		if !backoff.Sleep(ctx, outagePollInterval) {
			return ctx.Err()
		}
	}
	return nil
}

// fetchBlocks has the node fetch a pin, after its shallow copies. If the pin updates one that is complete
// on this peer, only the difference is fetched.
func (f *fetcher) fetchBlocks(ctx context.Context, o *op) error {
	called := false
	more := func(ctx context.Context) error {
		if called {
			return nil
		}
		called = true
		return f.awaitWorker(ctx, o.fetch)
	}
	claims, err := f.shallow.claimsFor(o)
	if err != nil {
		return fmt.Errorf("read pinset: %w", err)
	}
	sourced := o.pin
	if len(claims) > 1 {
		sourced.Origins = originsOf(claims)
	}
	holders, progress := f.holders(sourced), f.progressOf(o)
	fetch := func(pin api.Pin) error { return f.node.Fetch(ctx, pin, holders, progress, more) }
	if err := f.shallow.complete(ctx, o, claims, fetch); err != nil {
		return err
	}
	if held := o.rec.Claims.Deepest(); held != "" && held.Covers(o.pin.Mode) { // it was reported as pinned, so no limit applies
		return fetch(atDepth(o.pin, o.pin.Mode))
	}
	if o.rec.ExemptFromMaxSize() && !f.reconciler.policy.Oversized(&o.rec, o.pin, claims) {
		sourced.MaxSize = 0
	}
	if o.rec.Building() {
		return f.build(ctx, o, sourced, holders, progress)
	}
	if o.rec.InShards() || o.rec.Converting {
		return fetch(sourced)
	}
	if f.updater != nil && o.pin.PinUpdate.Defined() && o.pin.Mode == api.ModeRecursive && o.rec.Loss == "" {
		losses := f.reconciler.lossCount()
		was, complete, err := f.reconciler.basePinSize(o.pin.PinUpdate)
		if err != nil {
			return err
		}
		if complete {
			if err := f.updater.FetchUpdate(ctx, o.pin, was, holders, progress, more); err != nil {
				return err
			}
			if f.reconciler.lossCount() == losses { // otherwise the base pin may have lost blocks
				return nil
			}
		}
	}
	return fetch(o.pin)
}

// userError returns the error shown to users, given the number of blocks received before the stall
// and the error of the cancelled fetch.
func (s stallError) userError(received uint64, cancelled error) error {
	if api.ReasonOf(cancelled) == api.ReasonUnanswered {
		return api.Errorf(api.CodeUnavailable, "%s: not all members have answered whether they have the content", s.Error()).Because(api.ReasonUnanswered)
	}
	text := s.Error() + ": no reachable peer has the content"
	if received > 0 {
		text = fmt.Sprintf("received %s, then none for %s: no reachable peer has the rest", english.Plural(int(received), "block", ""),
			time.Duration(s).Round(time.Second))
	}
	return api.Errorf(api.CodeUnavailable, "%s", text).Because(api.ReasonOfSilence(received))
}

// fetch runs one fetch under its own context fctx. It passes the operation to the pinner on success
// and finishes it otherwise.
func (f *fetcher) fetch(ctx, fctx context.Context, o *op) error {
	defer o.fetch.cancel(nil)
	err := f.fetchBlocks(fctx, o)
	var lookup trackerseam.Lookup
	if stall := stallError(0); err != nil && errors.As(context.Cause(fctx), &stall) {
		lookup = trackerseam.LookupOf(err)
		err = sourcegateway.Explain(lookup.Explain(stall.userError(o.fetch.blocks.Load(), err)), sourcegateway.Problems(err))
	}
	outage := f.outage.caused(fctx, err) && o.fetch.blocks.Load() == 0 // if blocks had arrived, this fetch may have caused the outage, so count the attempt
	cancelled := !f.reconciler.endFetch(o) || ctx.Err() != nil || outage
	if err == nil && !cancelled {
		f.pinner.add(o)
	}
	if err != nil && api.CodeOf(err) == api.CodeNoSpace && record.LimitOf(err) == 0 {
		f.workers.pause(diskFullPause) // all other fetches would fail as well
	}
	f.workers.end(o.fetch)
	f.wake.wake()
	if err == nil && !cancelled {
		return nil
	}
	return f.reconciler.finish([]*op{o}, func(o *op, rec record.Record, now int64) record.Record {
		had := rec.Blocks
		o.copyProgress(&rec)
		if cancelled {
			return aborted(ctx, rec, now)
		}
		if lookup.Queued {
			return f.reconciler.policy.InRetryLane(f.reconciler.policy.Unattempted(rec, now), o.pin)
		}
		if rec.Claims.Lose(o.pin.Mode); rec.Rejected() && o.fetch.blocks.Load() == 0 && api.CodeOf(err) == api.CodeUnavailable {
			rec.Blocks, rec.Bytes = 0, 0 // GC has removed what the rejected attempt fetched
		}
		rec = f.reconciler.policy.Failed(rec, api.StatusPinError, err, now)
		if received := o.fetch.blocks.Load(); rec.Reason == api.ReasonNoProgress || rec.Reason == api.ReasonNoProviders {
			rec.Reason = api.ReasonOfSilence(received)
			if received > 0 && received <= had { // this attempt got no further than an earlier one
				rec.Reason = api.ReasonIncomplete
			}
		}
		return f.reconciler.policy.InRetryLane(rec, o.pin)
	})
}

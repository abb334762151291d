package pintracker

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/scrub"
)

// pinner pins fetched content in batches, so that the node syncs its disk once per batch.
type pinner struct {
	reconciler *reconciler
	node       Node
	outage     *nodeOutage
	wake       signal

	mu      sync.Mutex
	fetched []*op
}

// add queues an operation whose fetch succeeded.
func (p *pinner) add(o *op) {
	p.mu.Lock()
	p.fetched = append(p.fetched, o)
	p.mu.Unlock()
	p.wake.wake()
}

func (p *pinner) pending() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.fetched)
}

// clear discards the pending operations at shutdown; the reconciler requeues them.
func (p *pinner) clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fetched = nil
}

func (p *pinner) take(n int) []*op {
	p.mu.Lock()
	defer p.mu.Unlock()
	n = min(n, len(p.fetched))
	ops := p.fetched[:n:n]
	p.fetched = p.fetched[n:]
	return ops
}

func (p *pinner) run(ctx context.Context) error {
	var since time.Time // start of the interval that count covers
	count := 0
	for ctx.Err() == nil {
		ops := p.take(batchSize)
		if len(ops) == 0 {
			select {
			case <-p.wake:
			case <-ctx.Done():
			}
			continue
		}
		if time.Since(since) > pinInterval {
			since, count = time.Now(), 0
		}
		if err := p.pin(ctx, ops); err != nil {
			return err
		}
		if count += len(ops); count < busyPinCount {
			backoff.Sleep(ctx, batchDelay)
		} else if p.pending() < batchSize {
			backoff.Sleep(ctx, followInterval)
			p.reconciler.toPin.await(ctx, pinInterval-followInterval)
		}
	}
	return nil
}

// pin has the node pin the fetched content, and only then records it as pinned (INV-PINNED).
func (p *pinner) pin(ctx context.Context, ops []*op) error {
	if err := p.reconciler.syncQueued(ops); err != nil {
		return err
	}
	pins, began := make([]api.Pin, len(ops)), ops[0].rec.Since
	for i, o := range ops {
		pins[i], began = o.pin, min(began, o.rec.Since)
	}
	failed := runBatch(ctx, ops, func(ctx context.Context, from, to int) error {
		return p.node.Pin(ctx, pins[from:to])
	})
	worker.Report(ctx, batchError(ops, failed))
	outage := p.outage.causedAny(ctx, failed)
	var repaired, unverified []string
	err := p.reconciler.finish(ops, func(o *op, rec record.Record, now int64) record.Record {
		o.copyProgress(&rec)
		switch err := failed[o]; {
		case err == nil:
			if rec.Loss != "" && !isRepoChange(rec.Loss) { // after a repository change this was an ordinary fetch, not a repair
				if repaired = append(repaired, o.cid); rec.Loss != scrub.PackLostText { // a missing pack casts no doubt on other blocks
					unverified = append(unverified, o.cid)
				}
			}
			if o.hasStalled() {
				p.reconciler.resumed.add(o.pin.Cid)
			}
			return p.reconciler.policy.Pinned(rec, o.pin, now)
		case ctx.Err() != nil, outage:
			return aborted(ctx, rec, now)
		default:
			return p.reconciler.policy.InRetryLane(p.reconciler.policy.Failed(rec, api.StatusPinError, err, now), o.pin)
		}
	})
	if err != nil {
		return err
	}
	p.reconciler.onPinned(began)
	for _, key := range repaired {
		p.reconciler.repairs.add(key)
	}
	for _, key := range unverified {
		p.reconciler.onRepaired(key)
	}
	return nil
}

// runBatch calls f for all of ops and returns the errors by operation. If the batch fails, it
// retries the operations one by one, so that one bad pin does not fail the rest. If the first few
// retries all fail, the cause is not a single pin, and the rest fail without a retry. After ctx is
// done, f gets shutdownGrace to finish, since its result would otherwise be unknown.
func runBatch(ctx context.Context, ops []*op, f func(ctx context.Context, from, to int) error) map[*op]error {
	const maxFailedRetries = 8
	fctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(shutdownGrace, cancel) })
	defer stop()
	batchErr := f(fctx, 0, len(ops))
	if batchErr == nil {
		return nil
	}
	if len(ops) == 1 {
		return map[*op]error{ops[0]: batchErr}
	}
	failed := make(map[*op]error, len(ops))
	succeeded := false
	for i, o := range ops {
		var err error
		if ctx.Err() != nil || i >= maxFailedRetries && !succeeded {
			err = errors.Join(batchErr, ctx.Err())
		} else {
			err = f(fctx, i, i+1)
			succeeded = succeeded || err == nil
		}
		if err != nil {
			failed[o] = err
		}
	}
	return failed
}

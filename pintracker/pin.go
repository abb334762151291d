package pintracker

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// pinner has the node pin what was fetched: what waits at that instant in one
// call, which the node flushes once.
type pinner struct {
	ledger  *ledger
	node    Node
	absence *absence
	wake    signal

	mu      sync.Mutex
	fetched []*op
}

// add takes an operation that was fetched.
func (p *pinner) add(o *op) {
	p.mu.Lock()
	p.fetched = append(p.fetched, o)
	p.mu.Unlock()
	p.wake.wake()
}

// waiting is how many were fetched and are to be pinned.
func (p *pinner) waiting() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.fetched)
}

// drop forgets what could no longer be pinned; the ledger queues it again.
func (p *pinner) drop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fetched = nil
}

// take removes up to n of what was fetched.
func (p *pinner) take(n int) []*op {
	p.mu.Lock()
	defer p.mu.Unlock()
	n = min(n, len(p.fetched))
	ops := p.fetched[:n:n]
	p.fetched = p.fetched[n:]
	return ops
}

func (p *pinner) run(ctx context.Context) error {
	var since time.Time // when the last count began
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
		if time.Since(since) > pinEvery {
			since, count = time.Now(), 0
		}
		if err := p.pin(ctx, ops); err != nil {
			return err
		}
		if count += len(ops); count < manyPins {
			backoff.Sleep(ctx, breath)
		} else if p.waiting() < batchSize {
			backoff.Sleep(ctx, pinEvery)
		}
	}
	return nil
}

// pin has the node pin what was fetched whole, and only then calls it pinned
// (INV-PINNED).
func (p *pinner) pin(ctx context.Context, ops []*op) error {
	if err := p.ledger.sync(ops); err != nil {
		return err
	}
	pins, began := make([]api.Pin, len(ops)), ops[0].rec.Since
	for i, o := range ops {
		pins[i], began = o.pin, min(began, o.rec.Since)
	}
	failed := inParts(ctx, ops, func(ctx context.Context, from, to int) error {
		return p.node.Pin(ctx, pins[from:to])
	})
	away := p.absence.explainsAny(ctx, failed)
	var mended []string
	err := p.ledger.settle(ops, func(o *op, rec record.Record, now int64) record.Record {
		o.observe(&rec)
		switch err := failed[o]; {
		case err == nil:
			if rec.Loss != "" && rec.Loss != errOtherRepository.Error() { // else all of it is new
				mended = append(mended, o.cid)
			}
			return record.Pinned(rec, o.pin.Mode, now)
		case ctx.Err() != nil, away:
			return aborted(ctx, rec, now)
		default:
			return p.ledger.policy.Failed(rec, api.StatusPinError, err, now)
		}
	})
	if err != nil {
		return err
	}
	p.ledger.fetched(began)
	for _, key := range mended {
		p.ledger.repairs.add(key)
		p.ledger.mended(key)
	}
	return nil
}

// inParts calls f for all operations, and if that fails for one after the other,
// so that one that cannot succeed does not fail the rest. When the first few all
// fail it is not about them, and the rest are spared. When ctx ends, f may go on
// for a while, since whether it succeeded would be unknown. It returns those that
// failed.
func inParts(ctx context.Context, ops []*op, f func(ctx context.Context, from, to int) error) map[*op]error {
	const enough = 8
	fctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(stopGrace, cancel) })
	defer stop()
	whole := f(fctx, 0, len(ops))
	if whole == nil {
		return nil
	}
	if len(ops) == 1 {
		return map[*op]error{ops[0]: whole}
	}
	failed := make(map[*op]error, len(ops))
	succeeded := false
	for i, o := range ops {
		var err error
		if ctx.Err() != nil || i >= enough && !succeeded {
			err = errors.Join(whole, ctx.Err())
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

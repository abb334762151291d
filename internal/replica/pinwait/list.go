package pinwait

import (
	"context"
	"iter"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// batchSize is the number of CIDs in one request. Their URL stays below the 8 KiB that proxies accept.
	batchSize = 100
	// retryTimeout is how long a list tolerates failed requests. It covers an election or a restart.
	retryTimeout = time.Minute
)

// List waits for many pins. It polls them in batches, in the order in which they were added.
type List struct {
	Target   api.TrackerStatus
	Interval time.Duration // pause after a batch in which no pin finished
	// Statuses yields the statuses of some CIDs.
	Statuses func(context.Context, []api.Cid) iter.Seq2[api.GlobalPinInfo, error]
	// Progress receives the statuses of the unfinished pins of each batch.
	Progress func(unfinished []api.GlobalPinInfo)
	// Failure receives the error of each pin that cannot reach the target.
	Failure func(error)
	// Finished, if not nil, receives each pin that has reached the target, or cannot and has an error.
	Finished func(api.Cid, error)

	Reached, Failed int // pins that have finished
	queue           []Pin
}

// Add adds a pin to wait for.
func (l *List) Add(pin Pin) { l.queue = append(l.queue, pin) }

// Left returns the number of pins that have not finished.
func (l *List) Left() int { return len(l.queue) }

// Wait polls until every pin has reached the target or failed. It returns an error if ctx ends or
// the statuses cannot be read.
func (l *List) Wait(ctx context.Context) error {
	answered := time.Now()
	for len(l.queue) > 0 {
		before, pause := len(l.queue), l.Interval
		err := l.poll(ctx)
		switch code := api.CodeOf(err); {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil:
			answered = time.Now()
		case code == api.CodeRateLimited:
			answered, pause = time.Now(), max(pause, time.Second)
		case code != api.CodeUnavailable && code != api.CodeNoLeader || time.Since(answered) > retryTimeout:
			return err
		}
		// The last batch is always followed by a pause, so that two polls of a pin are apart in time.
		if idle := len(l.queue) == before || before <= batchSize; idle && len(l.queue) > 0 && !backoff.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
	return nil
}

// poll checks the pins at the head of the queue, and moves the unfinished ones to its end.
func (l *List) poll(ctx context.Context) error {
	batch := l.queue[:min(len(l.queue), batchSize)]
	cids := make([]api.Cid, len(batch))
	for i, pin := range batch {
		cids[i] = pin.Cid
	}
	statuses := map[api.Cid]api.GlobalPinInfo{}
	for status, err := range l.Statuses(ctx, cids) {
		if err != nil {
			return err
		}
		statuses[status.Cid] = status
	}
	l.queue = l.queue[len(batch):]
	var unfinished []api.GlobalPinInfo
	for _, pin := range batch {
		status := statuses[pin.Cid]
		status.Cid = pin.Cid
		reached, err := pin.observe(status, l.Target)
		if l.Finished != nil && (reached || err != nil) {
			l.Finished(pin.Cid, err)
		}
		switch {
		case err != nil:
			l.Failed++
			l.Failure(err)
		case reached:
			l.Reached++
		default:
			l.queue, unfinished = append(l.queue, pin), append(unfinished, status)
		}
	}
	l.Progress(unfinished)
	return nil
}

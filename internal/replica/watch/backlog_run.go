package watch

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// findPause is the least time between two searches for new items. After one that found streamItems it is
	// streamPause, so that a stream of pins is polled and settled in few batches, when most have finished.
	findPause   = 50 * time.Millisecond
	streamPause = 500 * time.Millisecond
	streamDelay = 150 * time.Millisecond // added before the first poll, since a busy holder pins in batches
	streamItems = 4
	streamRate  = 40 // items per second
	// linger is how long the first update of a round waits for those from other holders.
	linger = 20 * time.Millisecond
)

// Table is the owner of a Backlog.
type Table struct {
	// Changed returns a channel that is closed when the table may next have changed.
	Changed func() <-chan struct{}
	// Find offers the items that are new since its last successful call.
	Find func() error
	// Settle acts on updates and calls Keep for them. After an error, their pins are polled again.
	Settle func(context.Context, []Update) error
	// Report receives the outcome of each step.
	Report func(error)
}

// Run keeps the backlog in line with its table until ctx is cancelled, and then closes the subscription.
func (b *Backlog[T]) Run(ctx context.Context, table Table) {
	defer b.Close()
	retry, pause := backoff.New(roundInterval, 5*time.Second), time.NewTimer(0)
	defer pause.Stop()
	always := make(chan struct{})
	close(always)
	var changed, next <-chan struct{} = nil, always // changed is nil during a pause
	for found, paused := time.Now(), findPause; ctx.Err() == nil; {
		var err error
		select {
		case <-ctx.Done():
			return
		case <-pause.C:
			changed = next
			continue
		case <-changed:
			before := b.total
			changed, next = nil, table.Changed()
			b.streaming = paused == streamPause && time.Since(found) < 2*streamPause
			err = table.Find()
			b.streaming, paused, found = false, pauseAfter(b.total-before, time.Since(found)), time.Now()
			pause.Reset(paused)
		case <-b.Ready():
			err = b.settle(ctx, table)
		}
		if err == nil {
			err = b.refillAll()
		}
		if table.Report(err); err == nil {
			retry.Reset()
		} else if retry.Wait(ctx) {
			changed, next = always, always
		}
	}
}

func pauseAfter(found int, elapsed time.Duration) time.Duration {
	if found >= streamItems && float64(found) >= streamRate*elapsed.Seconds() {
		return streamPause
	}
	return findPause
}

func (b *Backlog[T]) settle(ctx context.Context, table Table) error {
	if !backoff.Sleep(ctx, linger) {
		return nil
	}
	updates := b.Take()
	err := table.Settle(ctx, updates)
	if err != nil {
		for _, u := range updates {
			b.Retry(u.Pin.Cid)
		}
	}
	return err
}

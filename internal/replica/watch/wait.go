package watch

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Wait calls done with each poll of a pin until it returns true or an error, or ctx ends. It returns the last update.
func (w *Watcher) Wait(ctx context.Context, namespace string, c api.Cid, done func(Update) (bool, error)) (last Update, err error) {
	s := w.Subscribe(Options{})
	defer s.Close()
	s.Add(namespace, c)
	for {
		updates, err := s.Next(ctx)
		if err != nil {
			return last, err
		}
		last = updates[0]
		if finished, err := done(last); finished || err != nil {
			return last, err
		}
	}
}

// Fresh polls pins now, outside the budget, and returns their updates in the same order. Every holder is asked
// after the call began, so the result may justify deleting a copy. Concurrent calls share batches.
func (w *Watcher) Fresh(ctx context.Context, cids ...api.Cid) ([]Update, error) {
	return w.FreshUntil(ctx, nil, cids...)
}

// FreshUntil is like Fresh, but stops waiting for slow holders once enough accepts every update that is still
// partial. A nil enough accepts none.
func (w *Watcher) FreshUntil(ctx context.Context, enough func(Update) bool, cids ...api.Cid) ([]Update, error) {
	w.loop.acquire(w.run)
	defer w.loop.release()
	polls, done := make([]*poll, len(cids)), make(chan struct{}, len(cids))
	seen, now, at := w.deps.Pinset.Applied(), time.Now(), urgent
	for i, c := range cids {
		polls[i] = &poll{Update: Update{Pin: api.Pin{Cid: c}, Seen: seen, Asked: now}, done: done}
	}
	if len(cids) >= bulkPins {
		at = background
	}
	if err := w.begin(polls, at); err != nil {
		return nil, err
	}
	var overdue <-chan time.Time
	if enough != nil {
		overdue = time.Tick(patience)
	}
	for left := len(polls); left > 0; {
		select {
		case <-done:
			left--
		case <-overdue:
			w.mu.Lock()
			updates := updatesOf(polls)
			w.mu.Unlock()
			if !slices.ContainsFunc(updates, func(u Update) bool { return u.Partial && !enough(u) }) {
				return updates, nil
			}
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return updatesOf(polls), nil
}

// shortestRepeat is the least pause of Repeat.
const shortestRepeat = 2 * time.Millisecond

// Repeat paces the wait of a request that a client has open. It calls step until that returns true or an error, or
// ctx ends. Each pause is a quarter of the time that has passed, at most longest, so no wait is more than a quarter
// longer than necessary. step should query with a Batched context.
func Repeat(ctx context.Context, longest time.Duration, step func() (done bool, err error)) error {
	for start := time.Now(); ; {
		if done, err := step(); done || err != nil {
			return err
		}
		if !backoff.Sleep(ctx, min(max(time.Since(start)/4, shortestRepeat), longest)) {
			return ctx.Err()
		}
	}
}

type batchedKey struct{}

// Batched marks the status queries made with the result as polls, which the cluster answers with Fresh. The mark
// passes through the exported interfaces and the access checks between a request and the cluster.
func Batched(ctx context.Context) context.Context { return context.WithValue(ctx, batchedKey{}, true) }

// IsBatched reports whether ctx derives from Batched.
func IsBatched(ctx context.Context) bool { return ctx.Value(batchedKey{}) != nil }

package webhook

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	// readBatch is about how many events one read of the event log examines, and how many an endpoint
	// buffers before it leaves the rest in the log.
	readBatch = 512
	// readRetry is the delay after a failed read of the pinset.
	readRetry = 5 * time.Second
)

// endpoint delivers the events of one webhook, for one leadership term and one revision of the webhook.
type endpoint struct {
	dispatcher *Dispatcher
	webhook    api.StoredWebhook
	filter     api.EventFilter
	logger     *slog.Logger
	wake       chan struct{} // signals a change of the queue
	stop       context.CancelFunc

	mu      sync.Mutex
	queue   *queue
	behind  bool   // the endpoint must read the event log itself, because it missed an offer
	checked uint64 // the Store's WebhookRevision at which isCurrent last read the webhook
}

func newEndpoint(d *Dispatcher, webhook api.StoredWebhook, failures []state.WebhookFailure) *endpoint {
	filter := api.EventFilter{Types: webhook.Types, Namespace: webhook.Namespace}
	if webhook.AllNamespaces {
		filter.Namespace = api.AllNamespaces
	}
	return &endpoint{dispatcher: d, webhook: webhook, filter: filter, wake: make(chan struct{}, 1), behind: true,
		queue: newQueue(webhook.Status, failures), logger: d.deps.Logger.With("webhook", webhook.ID, "namespace", webhook.Namespace)}
}

func (e *endpoint) signal() {
	select {
	case e.wake <- struct{}{}:
	default:
	}
}

// run sends messages until ctx is cancelled. It drops the results of requests that this interrupts.
func (e *endpoint) run(ctx context.Context) {
	var requests sync.WaitGroup
	defer requests.Wait()
	for ctx.Err() == nil {
		if err := e.catchUp(ctx); err != nil {
			worker.Report(ctx, fmt.Errorf("read the events of webhook %s: %w", e.webhook.ID, err))
			e.logger.Error("cannot read the events of a webhook; will retry", "err", err)
			backoff.Sleep(ctx, readRetry)
		}
		d, again := e.next()
		if d != nil {
			requests.Go(func() { e.send(ctx, d) })
			continue
		}
		var timer <-chan time.Time
		if !again.IsZero() {
			timer = time.After(again.Sub(e.now()))
		}
		select {
		case <-e.wake:
		case <-timer:
		case <-ctx.Done():
		}
	}
}

func (e *endpoint) next() (*delivery, time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.isCurrent() {
		return nil, e.now().Add(readRetry)
	}
	d, again := e.queue.next(e.now(), e.dispatcher.share())
	if d != nil && e.queue.sending == 1 {
		e.dispatcher.sending.Add(1)
	}
	return d, again
}

// isCurrent reports whether the webhook is still stored with the endpoint's revision. Until the dispatcher
// stops it, the endpoint of a removed namespace could otherwise send the events of a new one with that name.
func (e *endpoint) isCurrent() bool {
	store := e.dispatcher.deps.Store
	if revision := store.WebhookRevision(); revision != e.checked {
		stored, exists, err := store.Webhook(e.webhook.Namespace, e.webhook.ID)
		if err != nil {
			e.logger.Error("cannot read a webhook; will retry", "err", err)
		}
		if !exists || stored.Revision != e.webhook.Revision {
			return false
		}
		e.checked = revision
	}
	return true
}

// offer takes the selected events of a batch, if the endpoint has read the log up to its start and has room.
func (e *endpoint) offer(b *batch) {
	e.mu.Lock()
	defer e.mu.Unlock()
	q := e.queue
	switch {
	case q.read.Compare(b.until) >= 0:
	case e.behind || q.read.Compare(b.after) < 0 || len(q.events) >= readBatch:
		if e.behind = true; len(q.events) == 0 {
			e.signal()
		}
	default:
		if q.add(b.selected(e.filter, q.read), b.until); len(q.events) > 0 {
			e.signal()
		}
	}
}

// catchUp reads the event log while the endpoint is behind and has no event to send.
func (e *endpoint) catchUp(ctx context.Context) error {
	for ctx.Err() == nil {
		e.mu.Lock()
		after := e.queue.read
		// LastEvent is read under the lock, so that every later event is offered after behind is cleared.
		e.behind = e.behind && after.Compare(e.dispatcher.deps.Store.LastEvent()) < 0
		wanted := e.behind && len(e.queue.events) == 0 && e.queue.status.State != api.WebhookDisabled
		e.mu.Unlock()
		if !wanted {
			break
		}
		events, until, err := e.read(after)
		if err != nil || until == after {
			return err
		}
		e.mu.Lock()
		e.queue.add(events, until)
		e.mu.Unlock()
	}
	return nil
}

// read returns the next selected events and the position after them. If the log has dropped events after the
// given position, the first event reports that gap.
func (e *endpoint) read(after api.EventID) (events []api.Event, until api.EventID, err error) {
	from, events, until, err := readFrom(e.dispatcher.deps.Store, after, e.filter)
	if err != nil || from == after {
		return events, until, err
	}
	e.dispatcher.gaps.Add(1)
	e.logger.Warn("events left the event log before they were sent to a webhook", "after", after, "until", from)
	return append([]api.Event{gapEvent(e.webhook.Webhook, after, from, e.now())}, events...), until, nil
}

func (e *endpoint) send(ctx context.Context, d *delivery) {
	var err error
	if d.event != nil {
		d.Body, err = messageBody(d.event)
	}
	began := time.Now()
	result := Result{Problem: "the event cannot be encoded", Cause: err}
	if len(d.Body) > 0 {
		result = e.dispatcher.deps.Sender.Send(ctx, e.webhook, d.ID, d.Body)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	before := e.queue.status.State
	wasOpen := e.queue.pace.open()
	abandoned := e.queue.finish(d, result, e.now())
	if e.queue.sending == 0 {
		e.dispatcher.sending.Add(-1)
	}
	if ctx.Err() != nil { // nothing commits the queue any more
		return
	}
	e.signal()
	e.dispatcher.count(result, abandoned, time.Since(began))
	switch isOpen := e.queue.pace.open(); {
	case e.queue.status.State == api.WebhookDisabled && before != api.WebhookDisabled:
		e.logger.Info("disabled a webhook, because its endpoint responded with 410 Gone")
	case isOpen && !wasOpen:
		e.logger.Info("a webhook keeps failing; slowing its deliveries", "problem", result.Problem, "err", result.Cause)
	case result.Problem != "":
		e.logger.Debug("a delivery to a webhook failed", "id", d.ID, "problem", result.Problem, "err", result.Cause, "abandoned", abandoned)
	}
}

// progress is queue.progress for this webhook.
func (e *endpoint) progress(skipped bool) (state.WebhookProgress, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	p, changed := e.queue.progress(skipped)
	p.Namespace, p.ID, p.Revision = e.webhook.Namespace, e.webhook.ID, e.webhook.Revision
	return p, changed
}

func (e *endpoint) now() time.Time { return e.dispatcher.deps.Wall() }

package webhook

import (
	"context"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Store is the part of the pinset that holds the webhooks and the event log.
type Store interface {
	// WebhookRevision changes whenever a webhook is created or removed, or gets a new revision.
	WebhookRevision() uint64
	Webhook(namespace, id string) (webhook api.StoredWebhook, exists bool, err error)
	Webhooks(namespace string) iter.Seq2[api.StoredWebhook, error]
	WebhookFailures(namespace, id string) iter.Seq2[state.WebhookFailure, error]

	// Changed returns a channel that is closed when the next log entry is applied.
	Changed() <-chan struct{}
	LastEvent() api.EventID
	EventFloorOf(filter api.EventFilter) (api.EventID, error)
	Events(after api.EventID, filter api.EventFilter, limit int) (events []api.Event, next api.EventID, err error)
}

// Log is the Raft log.
type Log interface {
	Propose(ctx context.Context, command []byte) (index uint64, result any, err error)
}

// Poster makes one attempt to deliver a message. A Sender is one.
type Poster interface {
	Send(ctx context.Context, to api.StoredWebhook, id string, body []byte) Result
}

// Deps are the dependencies of a Dispatcher.
type Deps struct {
	Store  Store
	Log    Log
	Sender Poster
	Wall   func() time.Time // for the stored times of attempts; nil means time.Now
	Logger *slog.Logger
}

const (
	// commitInterval is how often the progress of all webhooks is committed, if there is any.
	commitInterval = 500 * time.Millisecond
	// skipCommits is how many of those intervals a cursor waits if it has only skipped events. It must be
	// committed before the event log drops them, or the next leader would report a gap.
	skipCommits = 10
)

// Dispatcher delivers the events of all webhooks while its peer is the leader.
type Dispatcher struct {
	deps      Deps
	endpoints atomic.Pointer[[]*endpoint] // the running endpoints; the slice is never modified
	sending   atomic.Int64                // endpoints with requests in progress

	delivered, failed, abandoned, gaps atomic.Uint64
	requestTime                        atomic.Int64 // nanoseconds
}

// NewDispatcher returns a Dispatcher. It starts nothing.
func NewDispatcher(deps Deps) *Dispatcher {
	if deps.Wall == nil {
		deps.Wall = time.Now
	}
	return &Dispatcher{deps: deps}
}

func (d *Dispatcher) running() []*endpoint {
	if list := d.endpoints.Load(); list != nil {
		return *list
	}
	return nil
}

// share returns how many requests one webhook may have in progress. Slow endpoints reduce the share of the
// others only by their number, and never to less than firstConcurrency.
func (d *Dispatcher) share() int {
	return max(firstConcurrency, sharedConcurrency/max(1, int(d.sending.Load())))
}

// term is the state of one call of Lead.
type term struct {
	*Dispatcher
	revision uint64 // the Store's WebhookRevision that byID matches
	byID     map[string]*endpoint
	workers  sync.WaitGroup
}

// Lead delivers events until ctx is cancelled, which must happen when leadership ends. The pinset must have
// applied the commits of all earlier leaders.
func (d *Dispatcher) Lead(ctx context.Context) {
	t := &term{Dispatcher: d, byID: map[string]*endpoint{}}
	defer d.endpoints.Store(nil)
	defer t.workers.Wait()
	position := d.deps.Store.LastEvent()
	reader := worker.Loop("webhook-events", func(ctx context.Context) { d.follow(ctx, position) })
	t.workers.Go(func() { worker.Run(ctx, reader) })
	for round := 0; ; round++ {
		pause := commitInterval
		err := t.reconcile(ctx)
		worker.Report(ctx, err)
		if err != nil {
			d.deps.Logger.Error("cannot read the webhooks; will retry", "err", err)
			pause = readRetry
		}
		if !backoff.Poll(ctx, pause) {
			return
		}
		d.commit(ctx, round%skipCommits == 0)
	}
}

// reconcile starts and stops endpoints so that they match the stored webhooks.
func (t *term) reconcile(ctx context.Context) error {
	revision := t.deps.Store.WebhookRevision()
	if revision == t.revision {
		return nil
	}
	next, err := t.load()
	if err != nil {
		return err
	}
	for id, e := range t.byID {
		if next[id] != e {
			e.stop()
		}
	}
	list := slices.Collect(maps.Values(next))
	t.endpoints.Store(&list) // before they run, so that they miss no offer
	for id, e := range next {
		if t.byID[id] != e {
			ctx, stop := context.WithCancel(ctx)
			e.stop = stop
			t.workers.Go(func() { e.run(ctx) })
		}
	}
	t.byID, t.revision = next, revision
	return nil
}

// load returns an endpoint for each stored webhook, by ID: the running one if its revision is current.
func (t *term) load() (map[string]*endpoint, error) {
	out := map[string]*endpoint{}
	for webhook, err := range t.deps.Store.Webhooks(api.AllNamespaces) {
		if err != nil {
			return nil, err
		}
		if e := t.byID[webhook.ID]; e != nil && e.webhook.Revision == webhook.Revision {
			out[webhook.ID] = e
			continue
		}
		var failures []state.WebhookFailure
		for failure, err := range t.deps.Store.WebhookFailures(webhook.Namespace, webhook.ID) {
			if err != nil {
				return nil, err
			}
			failures = append(failures, failure)
		}
		out[webhook.ID] = newEndpoint(t.Dispatcher, webhook, failures)
	}
	return out, nil
}

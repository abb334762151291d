package follow

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/walltime"
	registry "github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	// scanInterval is how often the leader looks for follows that an import has added as claims.
	scanInterval = 10 * time.Second
	// maxLookups limits the concurrent lookups of a namespace, so that one cannot delay another.
	maxLookups = 8
	// maxNamedInAlert limits the follows that the alert names.
	maxNamedInAlert = 3
)

type followKey struct{ namespace, name string }

// Leader runs the workers of all follows while its peer leads, and executes the requests that change follows.
type Leader struct {
	deps Deps
	// changing is held while workers are started or stopped. It is a channel so that waiting can be cancelled.
	changing chan struct{}

	mu      sync.Mutex
	spawn   func(*worker) // starts a worker; nil unless the peer leads
	workers map[followKey]*worker
}

// NewLeader returns a Leader. It starts nothing.
func NewLeader(deps Deps) *Leader {
	return &Leader{deps: deps, changing: make(chan struct{}, 1), workers: map[followKey]*worker{}}
}

// Lead keeps all follows up to date until ctx, which must end with the leadership, is cancelled.
func (l *Leader) Lead(ctx context.Context) {
	if l.deps.Names == nil {
		return
	}
	for l.deps.Cluster.Barrier(ctx) != nil { // an older replica could lack the highest sequence
		if !backoff.Sleep(ctx, firstPoll) {
			return
		}
	}
	var running sync.WaitGroup
	lookups := map[string]chan struct{}{} // by namespace
	l.mu.Lock()
	l.spawn = func(w *worker) {
		if lookups[w.namespace] == nil {
			lookups[w.namespace] = make(chan struct{}, maxLookups)
		}
		own, cancel := context.WithCancel(ctx)
		w.lookups, w.cancel = lookups[w.namespace], cancel
		running.Go(func() {
			defer close(w.done)
			w.run(own)
			l.mu.Lock()
			defer l.mu.Unlock()
			delete(l.workers, followKey{w.namespace, w.name})
		})
	}
	l.mu.Unlock()
	for range l.deps.records().Changes(ctx, scanInterval) {
		err := l.scan(ctx)
		if registry.Report(ctx, err); err != nil && ctx.Err() == nil {
			l.deps.Logger.Warn("cannot list the follows; will retry", "err", err)
		}
	}
	l.mu.Lock()
	l.spawn = nil
	l.mu.Unlock()
	running.Wait()
}

func (l *Leader) lock(ctx context.Context) (unlock func(), err error) {
	select {
	case l.changing <- struct{}{}:
		return func() { <-l.changing }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// scan starts a worker for each follow that has none.
func (l *Leader) scan(ctx context.Context) error {
	keys, err := l.deps.records().Keys(ctx, api.AllNamespaces)
	if err != nil {
		return err
	}
	unlock, err := l.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	for _, key := range keys {
		l.start(followKey{key.Namespace, key.Name}, false)
	}
	return nil
}

// start returns the worker of a follow, which it starts if necessary, or nil if the peer does not lead. With
// check, it also requests a check. The caller holds l.changing.
func (l *Leader) start(key followKey, check bool) (w *worker, checked <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.spawn == nil {
		return nil, nil
	}
	w, running := l.workers[key]
	if !running {
		w = &worker{deps: &l.deps, namespace: key.namespace, name: key.name,
			wake: make(chan struct{}, 1), republish: make(chan struct{}, 1), done: make(chan struct{})}
		l.workers[key] = w
		defer l.spawn(w)
	}
	if check {
		checked = w.requestCheck()
	}
	return w, checked
}

// stop ends the worker of a follow, and waits until its last write has been applied. The caller holds l.changing.
func (l *Leader) stop(ctx context.Context, key followKey) error {
	l.mu.Lock()
	w := l.workers[key]
	l.mu.Unlock()
	if w != nil {
		w.cancel()
		<-w.done
	}
	return l.deps.Cluster.Barrier(ctx)
}

func (l *Leader) running() (workers []*worker, leads bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Collect(maps.Values(l.workers)), l.spawn != nil
}

// health returns the health of the follows of a namespace, or of api.AllNamespaces, by ID.
func (l *Leader) health(namespace string) map[string]api.FollowHealth {
	out := map[string]api.FollowHealth{}
	workers, _ := l.running()
	for _, w := range workers {
		if id, health := w.status(); id != "" && (namespace == w.namespace || namespace == api.AllNamespaces) {
			out[id] = health
		}
	}
	return out
}

// Conditions returns, on the leader, the alert conditions about follows that have been failing for long: one
// for the default namespace, and one for all others.
func (l *Leader) Conditions() []api.Condition {
	return append(l.failing(""), l.failing(api.SubjectTenants)...)
}

func (l *Leader) failing(subject string) []api.Condition {
	tenants := subject == api.SubjectTenants
	var failing alerts.Failures
	now := l.deps.Wall()
	workers, _ := l.running()
	for _, w := range workers {
		if tenants == (w.namespace == api.DefaultNamespace) {
			continue
		}
		if _, health := w.status(); health.LastError != "" && walltime.Elapsed(health.FailingSince, now, alertAfter) {
			failing.Add(w.name, w.namespace, health.FailingSince)
		}
	}
	return failing.Raise(api.AlertFollow, subject,
		"following has failed for over an hour for "+failing.List(maxNamedInAlert)+". The last complete versions stay pinned")
}

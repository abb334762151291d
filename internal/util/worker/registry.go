package worker

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxErrorBytes limits the stored text of an error, which may quote another system's reply.
const maxErrorBytes = 1024

// Registry holds the status of one peer's workers.
type Registry struct {
	logger *slog.Logger
	wall   func() time.Time

	mu      sync.Mutex
	entries map[string]*entry
}

// NewRegistry returns an empty registry that dates outcomes with wall.
func NewRegistry(logger *slog.Logger, wall func() time.Time) *Registry {
	return &Registry{logger: logger, wall: wall, entries: map[string]*entry{}}
}

// List returns every worker that has been started, sorted by name.
func (r *Registry) List() []api.Worker {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := make([]api.Worker, 0, len(r.entries))
	for _, name := range slices.Sorted(maps.Keys(r.entries)) {
		list = append(list, r.entries[name].snapshot())
	}
	return list
}

// register returns a worker's entry, which keeps its history from one term as leader to the next. It
// returns nil without a registry or a name.
func (r *Registry) register(name string, leaderOnly bool) *entry {
	if r == nil || name == "" {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.entries[name]
	if e == nil {
		e = &entry{status: api.Worker{Name: name, LeaderOnly: leaderOnly}}
		r.entries[name] = e
	}
	e.setState(api.WorkerWaiting)
	return e
}

type entry struct {
	mu     sync.Mutex
	status api.Worker
}

func (e *entry) snapshot() api.Worker {
	if e == nil {
		return api.Worker{}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.status
}

func (e *entry) setState(state api.WorkerState) {
	if e == nil {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.status.State = state
}

func (e *entry) record(now time.Time, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch s := &e.status; {
	case s.State == api.WorkerStopped: // reported by a goroutine that outlived the worker
	case err == nil:
		s.State, s.LastSuccess = api.WorkerRunning, now
		s.Successes++
	default:
		s.State, s.LastFailure, s.LastError = api.WorkerFailing, now, errorText(err)
		s.Failures++
	}
}

func errorText(err error) string {
	text := cmp.Or(err.Error(), string(api.CodeOf(err))) // the sentinel errors of api have only a code
	if len(text) > maxErrorBytes {
		text = text[:maxErrorBytes] + "…"
	}
	return strings.ToValidUTF8(text, "")
}

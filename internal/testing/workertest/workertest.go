package workertest

import (
	"log/slog"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// Workers are the running workers of a test.
type Workers struct {
	t        testing.TB
	registry *worker.Registry
}

// Start runs w, and the workers that it starts, until the test ends.
func Start(t testing.TB, w worker.Worker) Workers {
	registry := worker.NewRegistry(slog.New(slog.DiscardHandler), time.Now)
	group := registry.NewGroup()
	group.Go(w)
	t.Cleanup(func() {
		if err := group.Stop(); err != nil {
			t.Error(err)
		}
	})
	return Workers{t, registry}
}

// Status returns a worker's status, which is zero if it has not started.
func (w Workers) Status(name string) api.Worker {
	for _, status := range w.registry.List() {
		if status.Name == name {
			return status
		}
	}
	return api.Worker{}
}

// Succeeds checks that a worker's last round succeeded.
func (w Workers) Succeeds(name string) {
	w.t.Helper()
	if s := w.Status(name); s.State != api.WorkerRunning || s.Successes == 0 {
		w.t.Errorf("worker %s: got %+v, want a success", name, s)
	}
}

// Fails checks that a worker's last round failed.
func (w Workers) Fails(name string) {
	w.t.Helper()
	if s := w.Status(name); s.State != api.WorkerFailing {
		w.t.Errorf("worker %s: got %+v, want a failure", name, s)
	}
}

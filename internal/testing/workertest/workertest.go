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
	group    *worker.Group
}

// Start runs w, and the workers that it starts, until the test ends.
func Start(t testing.TB, w worker.Worker) Workers {
	registry := worker.NewRegistry(slog.New(slog.DiscardHandler), time.Now)
	running := Workers{t, registry, registry.NewGroup()}
	running.group.Go(w)
	t.Cleanup(running.Stop)
	return running
}

// Stop ends the workers and waits for them.
func (w Workers) Stop() {
	if err := w.group.Stop(); err != nil {
		w.t.Error(err)
	}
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

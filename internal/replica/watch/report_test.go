package watch

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/workertest"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

type unreadablePinset struct {
	Pinset
	broken atomic.Bool
}

func (p *unreadablePinset) Get(c cid.Cid) (api.Pin, bool, error) {
	if p.broken.Load() {
		return api.Pin{}, false, errors.New("checksum mismatch")
	}
	return p.Pinset.Get(c)
}

// An unreadable pin fails the worker for as long as it is watched. An unfetchable one does not.
func TestReportRounds(t *testing.T) {
	inWorld(t, func(w *world) {
		pinset := &unreadablePinset{Pinset: w}
		w.deps.Pinset = pinset
		s := w.Subscribe(Options{}) // a user may start before the worker
		defer s.Close()
		workers := workertest.Start(w.t, worker.Loop("watcher", w.ReportRounds))
		cids := w.accept(1, in(never))
		s.Add("", cids...)
		time.Sleep(time.Second)
		workers.Succeeds("watcher")

		pinset.broken.Store(true)
		time.Sleep(time.Minute)
		workers.Fails("watcher")

		s.Remove(cids...)
		time.Sleep(time.Second)
		workers.Succeeds("watcher")
	})
}

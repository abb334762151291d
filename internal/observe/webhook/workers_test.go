package webhook

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/workertest"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

type unreadableEvents struct{ *world }

func (unreadableEvents) Events(api.EventID, api.EventFilter, int) ([]api.Event, api.EventID, error) {
	return nil, api.EventID{}, errors.New("checksum mismatch")
}

func TestUnreadableEventsAreReported(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.add(api.Webhook{ID: "a"}, &receiver{})
		w.depose()
		w.pin(api.DefaultNamespace, 1) // the endpoint must read this event itself
		d := NewDispatcher(Deps{Store: unreadableEvents{w}, Log: w, Sender: w, Logger: slog.New(slog.DiscardHandler)})
		workers := workertest.Start(t, worker.Loop("webhooks", d.Lead))
		defer workers.Stop()
		w.pass(time.Second)
		workers.Succeeds("webhook-events")
		if status := workers.Status("webhooks"); !strings.Contains(status.LastError, "checksum mismatch") {
			t.Errorf("got %+v", status)
		}
		w.pin(api.DefaultNamespace, 1)
		w.pass(time.Second)
		workers.Fails("webhook-events")
	})
}

package pintracker

import (
	"log/slog"
	"maps"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/serverpath"
)

// outcomes counts the results of pin and unpin attempts and calls the Events callbacks.
type outcomes struct {
	self   peer.ID
	events Events
	logger *slog.Logger

	mu               sync.Mutex
	pinned, unpinned uint64
	failed           map[api.PinReason]uint64
	queued           uint64 // last value passed to Events.QueueChanged
}

func newOutcomes(self peer.ID, events Events, logger *slog.Logger) *outcomes {
	return &outcomes{self: self, events: events, logger: logger, failed: map[api.PinReason]uint64{}}
}

// report counts finished operations and emits their events.
func (s *outcomes) report(ops []*op) error {
	s.mu.Lock()
	for _, o := range ops {
		switch o.rec.Status {
		case api.StatusPinned:
			s.pinned++
		case api.StatusUnpinned:
			s.unpinned++
		case api.StatusPinError, api.StatusUnpinError:
			s.failed[o.rec.Reason]++
		}
	}
	s.mu.Unlock()
	for _, o := range ops {
		if err := s.emit(o); err != nil {
			return err
		}
	}
	return nil
}

func (s *outcomes) emit(o *op) error {
	var event func(api.PinInfo)
	switch o.rec.Status {
	case api.StatusPinned:
		event = s.events.Pinned
	case api.StatusPinError, api.StatusUnpinError:
		event = s.events.Failed
		if problem := o.rec.ErrorMessage(); serverpath.Hide(problem) != problem {
			s.logger.Warn("a pin has failed; its status omits the paths", "cid", o.pin.Cid, "err", problem)
		}
	case api.StatusUnpinned:
		if unpinned := s.events.Unpinned; unpinned != nil {
			event = func(info api.PinInfo) { unpinned(info.Cid.Cid) }
		}
	}
	if event == nil {
		return nil
	}
	at, err := keyToCID(o.cid)
	if err != nil {
		return err
	}
	event(o.rec.Info(api.NewCid(at), s.self))
	return nil
}

// reportQueued calls Events.QueueChanged if the queue length has changed.
func (s *outcomes) reportQueued(queued uint64) {
	if s.events.QueueChanged == nil {
		return
	}
	s.mu.Lock()
	changed := queued != s.queued
	s.queued = queued
	s.mu.Unlock()
	if changed {
		s.events.QueueChanged(queued)
	}
}

func (s *outcomes) stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Stats{Pinned: s.pinned, Unpinned: s.unpinned, Failed: maps.Clone(s.failed)}
}

package pintracker

import (
	"maps"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// outcomes counts the results of pin and unpin attempts and calls the Events callbacks.
type outcomes struct {
	self   peer.ID
	events Events

	mu               sync.Mutex
	pinned, unpinned uint64
	failed           map[api.PinReason]uint64
	queued           uint64 // last value passed to Events.QueueChanged
}

func newOutcomes(self peer.ID, events Events) *outcomes {
	return &outcomes{self: self, events: events, failed: map[api.PinReason]uint64{}}
}

// report counts finished operations and emits their events.
func (c *outcomes) report(ops []*op) error {
	c.mu.Lock()
	for _, o := range ops {
		switch o.rec.Status {
		case api.StatusPinned:
			c.pinned++
		case api.StatusUnpinned:
			c.unpinned++
		case api.StatusPinError, api.StatusUnpinError:
			c.failed[o.rec.Reason]++
		}
	}
	c.mu.Unlock()
	for _, o := range ops {
		if err := c.emit(o); err != nil {
			return err
		}
	}
	return nil
}

func (c *outcomes) emit(o *op) error {
	var event func(api.PinInfo)
	switch o.rec.Status {
	case api.StatusPinned:
		event = c.events.Pinned
	case api.StatusPinError, api.StatusUnpinError:
		event = c.events.Failed
	case api.StatusUnpinned:
		if unpinned := c.events.Unpinned; unpinned != nil {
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
	event(o.rec.Info(api.NewCid(at), c.self))
	return nil
}

// reportQueued calls Events.QueueChanged if the queue length has changed.
func (c *outcomes) reportQueued(queued uint64) {
	if c.events.QueueChanged == nil {
		return
	}
	c.mu.Lock()
	changed := queued != c.queued
	c.queued = queued
	c.mu.Unlock()
	if changed {
		c.events.QueueChanged(queued)
	}
}

func (c *outcomes) stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	return Stats{Pinned: c.pinned, Unpinned: c.unpinned, Failed: maps.Clone(c.failed)}
}

package webhook

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Stats describes the work of a Dispatcher.
type Stats struct {
	// Counts since the peer started.
	Delivered, Failed uint64 // requests
	Abandoned         uint64 // messages
	Gaps              uint64
	RequestTime       time.Duration // total duration of the requests

	// The present. These are zero unless the peer is the leader.
	States   map[api.WebhookState]int // number of webhooks
	Retrying int                      // messages
	Lag      time.Duration            // age of the oldest event that waits for its first attempt, in an active webhook
}

func (d *Dispatcher) count(result Result, abandoned bool, took time.Duration) {
	if d.requestTime.Add(int64(took)); result.Problem == "" {
		d.delivered.Add(1)
	} else {
		d.failed.Add(1)
	}
	if abandoned {
		d.abandoned.Add(1)
	}
}

// Stats returns the current statistics. It may be called at any time.
func (d *Dispatcher) Stats() Stats {
	s := Stats{Delivered: d.delivered.Load(), Failed: d.failed.Load(), Abandoned: d.abandoned.Load(), Gaps: d.gaps.Load(),
		RequestTime: time.Duration(d.requestTime.Load()), States: map[api.WebhookState]int{}}
	for _, e := range d.running() {
		e.mu.Lock()
		q := e.queue
		s.States[q.status.State]++
		s.Retrying += q.failures.retrying()
		if q.status.State == api.WebhookActive && len(q.events) > 0 {
			s.Lag = max(s.Lag, time.Since(q.events[0].Time))
		}
		e.mu.Unlock()
	}
	return s
}

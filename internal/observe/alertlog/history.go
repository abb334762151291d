package alertlog

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	// pollInterval is how often alerts are polled. Shorter alerts may be missed.
	pollInterval = 2 * time.Second
	// maxRecords limits the history; the oldest records are dropped.
	maxRecords = 1000
)

// Deps holds the dependencies of a History.
type Deps struct {
	Self    peer.ID
	Alerts  func() []api.Alert          // the active alerts of all peers
	Ongoing func() ([]api.Event, error) // the events that leaders have recorded and not ended; optional
	Wall    func() time.Time            // defaults to time.Now
	Logger  *slog.Logger
}

// History records alerts. Every peer receives all peers' alerts, so each history covers the entire
// cluster for the time that its peer was running.
type History struct {
	path string // empty for an in-memory history
	deps Deps

	mu       sync.Mutex
	records  []api.AlertRecord // oldest first
	saveErr  error             // of the last save
	tracker  alerts.Tracker
	recorded map[alerts.Key]bool // the open alerts that a leader has started too: true until it ends them
}

// Open loads the history from path. A missing or corrupt file gives an empty history, and an empty
// path one that is never saved.
func Open(path string, deps Deps) *History {
	if deps.Wall == nil {
		deps.Wall = time.Now
	}
	h := &History{path: path, deps: deps}
	if path == "" {
		return h
	}
	var stored []api.AlertRecord
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &stored)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		deps.Logger.Warn("cannot read the alert history; starting an empty one", "file", path, "err", err)
		return h
	}
	h.records = stored
	return h
}

// Run records alerts until ctx is cancelled.
func (h *History) Run(ctx context.Context) error {
	worker.Every(ctx, pollInterval, func(context.Context) error { return h.poll() })
	return nil
}

// Records returns the history, newest first.
func (h *History) Records() []api.AlertRecord {
	h.mu.Lock()
	defer h.mu.Unlock()
	out := make([]api.AlertRecord, 0, len(h.records))
	for _, r := range slices.Backward(h.records) {
		out = append(out, r)
	}
	return out
}

// poll updates the records from the active alerts, and saves them if an alert began or ended. It repeats
// a save that failed.
func (h *History) poll() error {
	now, raised := h.deps.Wall().UTC(), slices.Clone(h.deps.Alerts())
	slices.Reverse(raised) // oldest first, like the records
	h.mu.Lock()
	defer h.mu.Unlock()
	var open []alerts.Key
	records := map[alerts.Key]*api.AlertRecord{}
	for i := range h.records {
		if r := &h.records[i]; r.EndedAt == nil {
			key := alerts.KeyOf(r.Alert)
			open, records[key] = append(open, key), r
		}
	}
	for _, alert := range raised {
		if r := records[alerts.KeyOf(alert)]; r != nil {
			alert.TriggeredAt, alert.Expire = r.TriggeredAt, r.Expire
			r.Alert = alert
		}
	}
	h.readLeader(open)
	changes := h.tracker.Update(raised, open, h.evidence(raised))
	for _, gone := range changes.Ended {
		delete(h.recorded, gone.Key)
		records[gone.Key].EndedAt = new(now.Add(-time.Since(gone.Since)))
		h.logOwn(slog.LevelInfo, "alert resolved", records[gone.Key].Alert)
	}
	for _, alert := range changes.Started {
		h.records = append(h.records, api.AlertRecord{Alert: alert})
		h.logOwn(slog.LevelWarn, "alert", alert)
	}
	if len(changes.Started)+len(changes.Ended) > 0 || h.saveErr != nil {
		h.records = h.records[max(0, len(h.records)-maxRecords):]
		h.save()
	}
	return h.saveErr
}

// readLeader notes which of the open alerts a leader has started or ended. The caller holds h.mu.
func (h *History) readLeader(open []alerts.Key) {
	if h.deps.Ongoing == nil || len(open) == 0 {
		return
	}
	events, err := h.deps.Ongoing()
	if err != nil {
		return // the pinset is being closed or replaced
	}
	_, starts := alerts.Recorded(events)
	recorded := map[alerts.Key]bool{}
	for _, key := range open {
		_, ongoing := starts[key]
		if _, started := h.recorded[key]; started || ongoing {
			recorded[key] = ongoing
		}
	}
	h.recorded = recorded
}

// evidence returns what this peer knows about absent alerts. It follows the leader's events, so that both
// histories agree. Without a leader it can see only its own alerts. The caller holds h.mu.
func (h *History) evidence(raised []api.Alert) func(alerts.Absence) alerts.Evidence {
	noLeader := slices.ContainsFunc(raised, func(a api.Alert) bool { return a.Name == api.AlertNoLeader && a.Peer == h.deps.Self })
	return func(gone alerts.Absence) alerts.Evidence {
		switch ongoing, started := h.recorded[gone.Key]; {
		case noLeader && gone.Peer == h.deps.Self:
		case noLeader, ongoing:
			return alerts.Hidden
		case started:
			return alerts.Resolved
		}
		return alerts.NoEvidence
	}
}

// logOwn logs an alert if it is this peer's. Other peers log their own.
func (h *History) logOwn(level slog.Level, text string, a api.Alert) {
	if a.Peer == h.deps.Self {
		h.deps.Logger.Log(context.Background(), level, text, "name", a.Name, "subject", a.Subject, "message", a.Message)
	}
}

// save atomically replaces the file. The caller holds h.mu, which is released while the disk may block.
func (h *History) save() {
	if h.path == "" {
		return
	}
	data, err := json.Marshal(h.records)
	if err == nil {
		h.mu.Unlock()
		err = atomicfile.ReplacePrivate(h.path, data)
		h.mu.Lock()
	}
	if err != nil && h.saveErr == nil {
		h.deps.Logger.Warn("cannot write the alert history", "file", h.path, "err", err)
	}
	h.saveErr = err
}

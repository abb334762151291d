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
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// pollInterval is how often alerts are polled. Shorter alerts may be missed.
	pollInterval = 2 * time.Second
	// resolveDelay is how long an alert must be absent to count as ended. Alerts can vanish briefly
	// during a leader change or a restart.
	resolveDelay = 30 * time.Second
	// startupGrace is the longest that Run waits for the IPFS node to start before it records alerts.
	startupGrace = 10 * time.Second
	// maxRecords limits the history; the oldest records are dropped.
	maxRecords = 1000
)

// Deps holds the dependencies of a History.
type Deps struct {
	Self   peer.ID
	Alerts func() []api.Alert // the active alerts of all peers
	Opened <-chan struct{}    // closed when the IPFS node has started; nil if it already has
	Wall   func() time.Time   // defaults to time.Now
	Logger *slog.Logger
}

// History records alerts. Every peer receives all peers' alerts, so each history covers the entire
// cluster for the time that its peer was running.
type History struct {
	path string // empty for an in-memory history
	deps Deps

	mu      sync.Mutex
	records []*record // oldest first
}

type record struct {
	api.AlertRecord
	absentSince time.Time // when the alert was first absent; zero while it is active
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
	for _, r := range stored {
		h.records = append(h.records, &record{AlertRecord: r})
	}
	return h
}

// Run records alerts until ctx is cancelled. It first waits up to startupGrace for the IPFS node,
// so that a normal start raises no alert.
func (h *History) Run(ctx context.Context) error {
	if h.deps.Opened != nil {
		late := time.NewTimer(startupGrace)
		defer late.Stop()
		select {
		case <-h.deps.Opened:
		case <-late.C:
		case <-ctx.Done():
			return nil
		}
	}
	backoff.Every(ctx, pollInterval, h.poll)
	return nil
}

// Records returns the history, newest first.
func (h *History) Records() []api.AlertRecord {
	h.mu.Lock()
	defer h.mu.Unlock()
	out := make([]api.AlertRecord, 0, len(h.records))
	for _, r := range slices.Backward(h.records) {
		out = append(out, r.AlertRecord)
	}
	return out
}

// poll updates the records from the active alerts, and saves them if an alert began or ended.
func (h *History) poll() {
	now, alerts := h.deps.Wall().UTC(), h.deps.Alerts()
	h.mu.Lock()
	defer h.mu.Unlock()
	changed := false
	open := map[string]*record{}
	for _, r := range h.records {
		if r.EndedAt == nil {
			open[alertKey(r.Alert)] = r
		}
	}
	noLeader := false // without a leader, other peers' alerts are unknown
	for _, alert := range slices.Backward(alerts) {
		noLeader = noLeader || alert.Name == api.AlertNoLeader && alert.Peer == h.deps.Self
		r := open[alertKey(alert)]
		if r == nil {
			r = &record{}
			h.records = append(h.records, r)
			h.logOwn(slog.LevelWarn, "alert", alert)
			changed = true
		} else {
			alert.TriggeredAt, alert.Expire = r.TriggeredAt, r.Expire
			delete(open, alertKey(alert))
		}
		r.Alert, r.absentSince = alert, time.Time{}
	}
	for _, r := range open {
		switch {
		case noLeader && r.Peer != h.deps.Self:
		case r.absentSince.IsZero():
			r.absentSince = now
		case now.Sub(r.absentSince) >= resolveDelay:
			ended := r.absentSince
			r.EndedAt = &ended
			h.logOwn(slog.LevelInfo, "alert resolved", r.Alert)
			changed = true
		}
	}
	if changed {
		h.records = h.records[max(0, len(h.records)-maxRecords):]
		h.save()
	}
}

// alertKey identifies an alert. An alert raised by the leader keeps its key across leader changes.
func alertKey(a api.Alert) string {
	by := string(a.Peer)
	if api.RaisedByLeader(a.Name) {
		by = ""
	}
	return a.Name + "\x00" + by + "\x00" + a.Subject
}

// logOwn logs an alert if it is this peer's. Other peers log their own.
func (h *History) logOwn(level slog.Level, text string, a api.Alert) {
	if a.Peer == h.deps.Self {
		h.deps.Logger.Log(context.Background(), level, text, "name", a.Name, "subject", a.Subject, "message", a.Message)
	}
}

// save atomically replaces the file. The caller holds h.mu.
func (h *History) save() {
	if h.path == "" {
		return
	}
	stored := make([]api.AlertRecord, 0, len(h.records))
	for _, r := range h.records {
		stored = append(stored, r.AlertRecord)
	}
	data, err := json.Marshal(stored)
	if err == nil {
		err = atomicfile.ReplacePrivate(h.path, data)
	}
	if err != nil {
		h.deps.Logger.Warn("cannot write the alert history", "file", h.path, "err", err)
	}
}

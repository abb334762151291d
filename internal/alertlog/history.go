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
	// lookEvery is how often the alerts are looked at: shorter ones may go unseen.
	lookEvery = 2 * time.Second
	// lingers is how long an alert must be gone to have ended. While the leader
	// changes or a peer restarts, nobody tells of some for a moment.
	lingers = 30 * time.Second
	// opening is how long an IPFS node may take to open until that is an alert.
	opening = 10 * time.Second
	// maxRecords is how many are remembered, the latest ones.
	maxRecords = 1000
)

// Deps are what a history is made of.
type Deps struct {
	Self   peer.ID
	Alerts func() []api.Alert // what is wrong now, with any peer of the cluster
	Opened <-chan struct{}    // closed when the peer's IPFS node is open; nil: it is
	Wall   func() time.Time   // the machine's clock; nil: time.Now
	Logger *slog.Logger
}

// History is what a peer has seen. Every peer is told of the alerts of all, so each
// has a history of the whole cluster for as long as it ran, whoever led.
type History struct {
	path string // "": in memory only
	deps Deps

	mu      sync.Mutex
	records []*record // by their beginning
}

type record struct {
	api.AlertRecord
	missed time.Time // since when nobody tells of it; zero: somebody does
}

// Open reads the history from its file. Without one, or with a damaged one, it begins
// anew.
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
		deps.Logger.Warn("the history of alerts begins anew", "file", path, "err", err)
		return h
	}
	for _, r := range stored {
		h.records = append(h.records, &record{AlertRecord: r})
	}
	return h
}

// Run follows the alerts until ctx ends. It begins when the IPFS node is open, as one that still
// opens is no alert, and at the latest when that takes longer than a start should.
func (h *History) Run(ctx context.Context) error {
	if h.deps.Opened != nil {
		late := time.NewTimer(opening)
		defer late.Stop()
		select {
		case <-h.deps.Opened:
		case <-late.C:
		case <-ctx.Done():
			return nil
		}
	}
	backoff.Every(ctx, lookEvery, h.look)
	return nil
}

// Records are the alerts that were seen, newest first.
func (h *History) Records() []api.AlertRecord {
	h.mu.Lock()
	defer h.mu.Unlock()
	out := make([]api.AlertRecord, 0, len(h.records))
	for _, r := range slices.Backward(h.records) {
		out = append(out, r.AlertRecord)
	}
	return out
}

// look compares what is wrong now with what was, and writes the file when something
// has begun or ended.
func (h *History) look() {
	now, alerts := h.deps.Wall().UTC(), h.deps.Alerts()
	h.mu.Lock()
	defer h.mu.Unlock()
	changed := false
	open := map[string]*record{}
	for _, r := range h.records {
		if r.EndedAt == nil {
			open[nameOf(r.Alert)] = r
		}
	}
	blind := false // this peer hears nothing of the others
	for _, alert := range slices.Backward(alerts) {
		blind = blind || alert.Name == api.AlertNoLeader && alert.Peer == h.deps.Self
		r := open[nameOf(alert)]
		if r == nil {
			r = &record{}
			h.records = append(h.records, r)
			h.tell(slog.LevelWarn, "alert", alert)
			changed = true
		} else {
			alert.TriggeredAt, alert.Expire = r.TriggeredAt, r.Expire
			delete(open, nameOf(alert))
		}
		r.Alert, r.missed = alert, time.Time{}
	}
	for _, r := range open {
		switch {
		case blind && r.Peer != h.deps.Self:
		case r.missed.IsZero():
			r.missed = now
		case now.Sub(r.missed) >= lingers:
			ended := r.missed
			r.EndedAt = &ended
			h.tell(slog.LevelInfo, "alert is over", r.Alert)
			changed = true
		}
	}
	if changed {
		h.records = h.records[max(0, len(h.records)-maxRecords):]
		h.write()
	}
}

// nameOf tells alerts apart. One that the leader raises is the same one when the next
// leader does.
func nameOf(a api.Alert) string {
	by := string(a.Peer)
	if api.RaisedByLeader(a.Name) {
		by = ""
	}
	return a.Name + "\x00" + by + "\x00" + a.Subject
}

// tell logs what this peer itself raises: the others do so with theirs.
func (h *History) tell(level slog.Level, text string, a api.Alert) {
	if a.Peer == h.deps.Self {
		h.deps.Logger.Log(context.Background(), level, text, "name", a.Name, "subject", a.Subject, "message", a.Message)
	}
}

// write replaces the file. Under mu.
func (h *History) write() {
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
		h.deps.Logger.Warn("the history of alerts is not written", "file", h.path, "err", err)
	}
}

package watch

import (
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	hintInterval = 200 * time.Millisecond // between reads of the health reports
	// blindInterval is how often a holder whose reports have no counts is assumed to have completed a pin.
	blindInterval = time.Second
)

// counts are the parts of a health report that change with the statuses of the peer's pins.
type counts struct {
	process                   uint64
	state                     api.PeerState
	nodeFailed                bool
	held                      api.Amount
	completed, failed, queued uint64
	doubts                    int
}

func countsOf(view *api.PeerView) counts {
	r := &view.Report
	c := counts{process: r.Process, state: view.State, nodeFailed: r.NodeError != "", doubts: len(r.Doubts)}
	if r.Held != nil {
		c.held = r.Held.All()
	}
	if r.Workload != nil {
		c.completed, c.failed, c.queued = r.Workload.Total.ReplicasPinned, r.Workload.Failed, r.Workload.Queued
	}
	return c
}

// reportHints is what was last read from a holder's health reports.
type reportHints struct {
	counts  counts
	counted time.Time // when a report with counts was last read, or a completion assumed
	resumed resumeCursor
}

// resumeCursor is a position in a holder's list of resumed pins.
type resumeCursor struct{ process, count uint64 }

// advance returns the pins that have resumed since the last call, and whether the report names them all.
func (c *resumeCursor) advance(r *api.PeerReport) (cids []api.Cid, all bool) {
	if r.Stalls == nil {
		return nil, false
	}
	before, latest := *c, r.Stalls.Latest
	*c = resumeCursor{r.Process, r.Stalls.Resumed}
	if n := c.count - before.count; c.process == before.process && n <= uint64(len(latest)) {
		return latest[len(latest)-int(n):], true
	}
	return latest, false
}

// readHints makes pins due whose holders have reported a change. A lost hint only delays a poll.
func (w *Watcher) readHints(now time.Time) {
	if now.Sub(w.hintsAt) < hintInterval {
		return
	}
	w.hintsAt = now
	members := w.deps.Peers.Members()
	var sets [hintCompleted + 1]holderSet
	w.deps.Peers.WithView(func(views []api.PeerView) {
		w.mu.Lock()
		defer w.mu.Unlock()
		for i := range views {
			if h := w.holders[views[i].Report.Peer]; h != nil {
				if len(views[i].Report.Doubts) != h.hints.counts.doubts { // the leader reports them for all holders
					sets[hintChanged] = allHolders
				}
				sets[w.readReport(h, &views[i], now)] |= h.bit
			}
		}
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.holders, func(id peer.ID, h *holder) bool {
		if now.Sub(h.hints.counted) < blindInterval {
			return false
		}
		h.hints.counted = now
		sets[hintCompleted] |= h.bit
		return id != "" && !slices.Contains(members, id) && len(h.queues[background].polls)+len(h.queues[urgent].polls) == 0
	})
	w.schedule.hintHolders(sets[hintChanged], hintChanged)
	w.schedule.hintHolders(sets[hintCompleted], hintCompleted)
}

// readReport restarts the backoff of the pins that a report names, and returns what it suggests about the
// holder's other pins. w.mu must be held.
func (w *Watcher) readReport(h *holder, view *api.PeerView, now time.Time) hint {
	resumed, _ := h.hints.resumed.advance(&view.Report)
	for _, c := range resumed {
		if e := w.entries[c]; e != nil {
			w.schedule.restart(e, now)
		}
	}
	before, after := h.hints.counts, countsOf(view)
	if h.hints.counts = after; view.Report.Held != nil || view.State.Lost() {
		h.hints.counted = now
	}
	switch {
	case after.held != before.held || after.completed != before.completed:
		return hintCompleted
	case after != before:
		return hintChanged
	}
	return hintNone
}

package watch

import (
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
)

// A poll of a sharded pin has a second step: once its holders have answered, it waits in the queue of the
// holder without an ID. It is never partial, because the holders' reports alone would overstate its copies.

// needsShards reports whether a poll has that step. Scheduled polls skip it while the holders have whole copies.
func (w *Watcher) needsShards(p *poll) bool {
	form := layout.Of(p.Pin)
	return form.HasShards() && w.deps.WithShards != nil && !p.skipShards && (p.entry == nil || form.DependsOnShards())
}

// enqueueForShards begins the second step. w.mu must be held.
func (w *Watcher) enqueueForShards(p *poll, at priority) {
	h := w.holder("")
	q := &h.queues[at]
	if p.entry != nil {
		if p.entry.span != nil {
			p.entry.span.holders = allHolders
		}
		// One waiting poll is enough, and the step may take longer than the pause between two.
		q.polls = slices.DeleteFunc(q.polls, func(other *poll) bool { return other.entry == p.entry && other.number < p.number })
	}
	p.waiting, q.polls = 1, append(q.polls, p)
	signal(w.queued)
}

// callShards takes the second step for a batch, and finishes its polls.
func (w *Watcher) callShards(ctx context.Context, h *holder, at priority, batch []*poll) {
	updates := make([]Update, len(batch))
	for i, p := range batch {
		updates[i] = p.Update
	}
	w.deps.WithShards(ctx, updates)
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, p := range batch {
		p.Status, p.waiting, p.sharded = updates[i].Status, 0, false
		w.finish(p, at)
	}
	if h.queues[at].calls--; len(h.queues[at].polls) > 0 {
		signal(w.queued)
	}
}

package watch

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

const (
	maxBatch  = 2048         // pins in one call
	maxQueued = 8 * maxBatch // polls that wait for one holder; it counts as unreachable for any more
	// patience is how long a poll waits for its slowest holder before it is delivered as partial.
	patience = 300 * time.Millisecond
)

// priority selects one of a holder's two queues, so that a request never waits behind a large batch.
type priority int

const (
	background priority = iota
	urgent
)

// maxCalls returns how many calls of a priority one holder may have in flight. Further polls form the next batch.
func (p priority) maxCalls() int {
	if p == urgent {
		return 4
	}
	return 1
}

// holder is a member that has been asked about a pin.
type holder struct {
	id     peer.ID
	key    string // id as text
	bit    holderSet
	queues [urgent + 1]struct {
		polls []*poll
		calls int
	}
	hints reportHints
}

// poll is one question about a pin to its holders.
type poll struct {
	Update
	waiting int // holders that have not answered

	entry  *entry // nil for Fresh
	number uint64
	done   chan<- struct{} // for Fresh; buffered

	skipShards bool // see Options.SkipShards
	sharded    bool // Status has yet to reflect the shards
}

// begin reads the pins of polls and queues them for their holders. It skips those that it cannot read.
func (w *Watcher) begin(polls []*poll, at priority) (failed error) {
	if len(polls) == 0 {
		return nil
	}
	readable := make([]*poll, 0, len(polls))
	for _, p := range polls {
		pin, exists, err := w.deps.Pinset.Get(p.Pin.Cid.Cid)
		if err != nil {
			failed = err
			continue
		}
		if p.Gone = !exists; exists {
			p.Pin = pin
		}
		p.Status, readable = p.Pin.GlobalInfo(), append(readable, p)
		p.sharded = w.needsShards(p)
	}
	members := w.deps.Peers.Members()
	defer signal(w.queued)
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range readable {
		switch {
		case p.Gone:
		case w.deps.StatusOf != nil:
			w.enqueue(p, w.holder(""), at)
		default:
			w.enqueueForHolders(p, members, at)
		}
		if p.waiting == 0 {
			w.finish(p, at)
		} else if p.entry != nil && p.waiting > 1 && !p.sharded {
			w.running = append(w.running, p)
		}
	}
	return failed
}

// enqueueForHolders queues a poll for the members that its pin is allocated to. w.mu must be held.
func (w *Watcher) enqueueForHolders(p *poll, members []peer.ID, at priority) {
	for _, id := range members {
		if p.entry != nil && p.entry.span != nil && layout.Of(p.Pin).HasShards() { // any member may hold a shard
			p.entry.span.holders |= w.holder(id).bit
		}
		if !p.Pin.AllocatedTo(id) {
			continue
		}
		h := w.holder(id)
		p.Status.PeerMap[h.key] = api.PinInfoShort{Status: api.StatusPinQueued, Timestamp: p.Pin.LastRequested()}
		w.enqueue(p, h, at)
	}
}

func (w *Watcher) enqueue(p *poll, h *holder, at priority) {
	if p.entry != nil && p.entry.span != nil {
		p.entry.span.holders |= h.bit
	}
	if q := &h.queues[at]; len(q.polls) < maxQueued || p.entry == nil {
		q.polls = append(q.polls, p)
		p.waiting++
		return
	}
	p.Status.PeerMap[h.key] = api.PinInfoShort{Status: api.StatusClusterError, Timestamp: p.Asked,
		Error: "the peer answers status queries too slowly"}
}

func (w *Watcher) holder(id peer.ID) *holder {
	h := w.holders[id]
	if h == nil {
		h = &holder{id: id, key: id.String(), bit: 1 << (len(w.holders) % 64)}
		w.holders[id] = h
	}
	return h
}

// dispatch starts a call for each queue that has polls and may have another call.
func (w *Watcher) dispatch(ctx context.Context, calls *sync.WaitGroup) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if ctx.Err() != nil {
		return // the polls may belong to the first user of the next run
	}
	for _, h := range w.holders {
		for at := range urgent + 1 {
			if q := &h.queues[at]; len(q.polls) > 0 && q.calls < at.maxCalls() {
				batch := q.polls[:min(len(q.polls), maxBatch)]
				q.polls = append([]*poll(nil), q.polls[len(batch):]...)
				q.calls++
				calls.Go(func() { w.call(ctx, h, at, batch) })
			}
		}
	}
}

// call asks one holder about a batch, and finishes the polls that waited only for it.
func (w *Watcher) call(ctx context.Context, h *holder, at priority, batch []*poll) {
	if h.id == "" && w.deps.WithShards != nil {
		w.callShards(ctx, h, at, batch)
		return
	}
	pins := make([]api.Pin, len(batch))
	for i, p := range batch {
		pins[i] = p.Pin
	}
	var answers []api.PinInfoShort
	combined := map[api.Cid]api.GlobalPinInfo{}
	if w.deps.StatusOf == nil {
		answers = w.deps.Ask(ctx, h.id, pins, at == urgent)
	} else {
		for _, info := range w.deps.StatusOf(ctx, pins, api.StatusQuery{OmitRemote: true}) {
			combined[info.Cid] = info
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, p := range batch {
		if answers != nil {
			p.Status.PeerMap[h.key] = answers[i]
		} else if info, known := combined[p.Pin.Cid]; known {
			p.Status = info
		}
		if p.waiting--; p.waiting == 0 {
			w.finish(p, at)
		}
	}
	if h.queues[at].calls--; len(h.queues[at].polls) > 0 {
		signal(w.queued)
	}
}

// finish delivers a poll that has all its answers, unless a later one has overtaken it. w.mu must be held.
func (w *Watcher) finish(p *poll, at priority) {
	switch e := p.entry; {
	case p.sharded:
		w.enqueueForShards(p, at)
	case e == nil:
		p.done <- struct{}{}
	case e.span != nil && p.number > e.delivered:
		e.delivered = p.number
		w.schedule.setFetching(e, receiving(p.Update), time.Now())
		e.deliver(&p.Update, p.number)
	}
}

// receiving reports whether a holder is receiving the pin's blocks, or measuring a shallow copy of it.
func receiving(u Update) bool {
	return copies.In(u.Status).Any(func(h copies.Holder) bool {
		if slices.ContainsFunc(h.Shallow, func(c api.ShallowCopy) bool { return c.Complete && !c.Measured }) {
			return true
		}
		if h.State() == copies.Fetching && h.LastBlockAt != nil {
			return u.Asked.Sub(*h.LastBlockAt) < receivingFor
		}
		return h.Receiving()
	})
}

// deliverOverdue delivers the answers that the polls with a slow holder have so far. w.mu must be held.
func (w *Watcher) deliverOverdue(now time.Time) {
	w.running = slices.DeleteFunc(w.running, func(p *poll) bool {
		if p.waiting == 0 || p.number < p.entry.delivered {
			return true
		}
		if now.Sub(p.Asked) < patience {
			return false
		}
		u := p.Update
		u.Partial, u.Status.PeerMap = true, maps.Clone(u.Status.PeerMap)
		p.entry.deliver(&u, p.number)
		return true
	})
}

// updatesOf returns the answers that polls have so far. Unless all have finished, w.mu must be held.
func updatesOf(polls []*poll) []Update {
	updates := make([]Update, len(polls))
	for i, p := range polls {
		if updates[i] = p.Update; p.waiting > 0 {
			updates[i].Partial, updates[i].Status.PeerMap = true, maps.Clone(p.Status.PeerMap)
			if p.sharded {
				for key := range p.Status.PeerMap {
					updates[i].Status.PeerMap[key] = api.PinInfoShort{Status: api.StatusPinQueued, Timestamp: p.Pin.LastRequested()}
				}
			}
		}
	}
	return updates
}

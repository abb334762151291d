package consensus

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"
)

const (
	// A learner is sent up to paceBurst messages with entries as they commit, and after that one per
	// interval. The interval is pacePerLearner for each learner, within minPace and maxPace.
	paceBurst      = 8
	pacePerLearner = 10 * time.Millisecond
	minPace        = 100 * time.Millisecond
	maxPace        = 500 * time.Millisecond
	// largeAppend is the size of a message in bytes from which a longer batch saves nothing.
	largeAppend = 256 << 10

	idlePace      = time.Second             // between the messages to a learner that is up to date
	heartbeatPace = 1500 * time.Millisecond // silence after which a learner is sent a heartbeat

	demandTime  = 300 * time.Millisecond // how long a demand lifts the limit on the rate
	suspendTime = 5 * time.Second        // how long a learner is not paced around a change of its membership

	// Expedite has an effect while it is asked for less than one learner per expediteCost, averaged
	// over expediteWindow.
	expediteCost   = 10 * time.Millisecond
	expediteWindow = time.Second
)

// pacer limits the messages from the leader to its learners. It blocks the goroutines that Raft
// runs for each follower, so that the next message carries everything that was logged meanwhile.
// To Raft this is a slow link: no message is invented, changed or dropped. See DESIGN.md.
type pacer struct {
	handle    *raftHandle
	watermark *watermark      // index that the machine has applied
	stopping  <-chan struct{} // closed when Run starts to shut down

	timeout, lease time.Duration // HeartbeatTimeout and LeaderLease of this peer

	mu        sync.Mutex
	lanes     map[raft.ServerID]*lane // of the current leadership; guards their fields too
	expedited time.Time               // ahead of now by the cost of the recent calls of Expedite
	end       logEnd
}

// lane is the pacing state of one follower.
type lane struct {
	term      uint64        // in which the follower last accepted pacing; 0 if its last answer did not
	answered  time.Time     // when it last answered successfully
	due       time.Time     // earliest time for more entries; in the past while the burst lasts
	wanted    uint64        // index that is sent without regard to due
	told      uint64        // commit index that it has acknowledged
	flushing  uint64        // index for which flush waits
	demanded  time.Time     // due is ignored until then
	suspended time.Time     // nothing is held until then
	changed   chan struct{} // closed by wake; nil without waiters
	responded chan struct{} // closed by releaseFailure; nil unless a request has failed since the last response
	offered   bool          // a transfer of the leadership to it has begun
	settled   uint64        // end of its log, if it is known to have committed all of that; otherwise 0
	beat      time.Time     // when it is due for a heartbeat, if it is settled
}

func (l *lane) wake() {
	if l.changed != nil {
		close(l.changed)
		l.changed = nil
	}
}

// reconsider wakes the holds after a limit was lifted. A suspended lane has none, and its waiter
// expects an answer.
func (l *lane) reconsider() {
	if !time.Now().Before(l.suspended) {
		l.wake()
	}
}

func (l *lane) woken() <-chan struct{} {
	if l.changed == nil {
		l.changed = make(chan struct{})
	}
	return l.changed
}

func (l *lane) paced(term uint64, now time.Time) bool {
	return l.term == term && !now.Before(l.suspended)
}

// lane returns the state of a follower. p.mu must be held.
func (p *pacer) lane(id raft.ServerID) *lane {
	l := p.lanes[id]
	if l == nil {
		l = &lane{}
		p.lanes[id] = l
	}
	return l
}

// reset releases and forgets all followers. It is called when the leader changes.
func (p *pacer) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.lanes {
		l.term, l.settled = 0, 0
		l.releaseFailure()
		l.wake()
	}
	clear(p.lanes)
}

// record notes the outcome of a request to a follower. accepts means that it succeeded and the
// follower accepts pacing.
func (p *pacer) record(id raft.ServerID, request *raft.AppendEntriesRequest, succeeded, accepts bool) {
	term, learners := uint64(0), 0
	if accepts {
		var isLearner bool
		if isLearner, learners = p.handle.learner(id); isLearner && p.handle.leads(request.Term) {
			term = request.Term
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	l, now := p.lane(id), time.Now()
	if succeeded {
		l.answered = now
		told := min(request.LeaderCommitIndex, lastProven(request))
		if l.told < l.flushing && l.flushing <= told {
			l.wake()
		}
		l.told = max(l.told, told)
	}
	if l.term = term; !l.paced(request.Term, now) {
		l.wake()
	} else if len(request.Entries) > 0 {
		interval := min(max(time.Duration(learners)*pacePerLearner, minPace), maxPace)
		credit := min(max(now.Sub(l.due), 0), (paceBurst-1)*interval)
		l.due = now.Add(interval - credit)
	}
}

// holdHeartbeat blocks while the follower is a paced learner that has answered recently.
func (p *pacer) holdHeartbeat(id raft.ServerID, term uint64) {
	for {
		p.mu.Lock()
		l := p.lane(id)
		until := l.answered.Add(heartbeatPace)
		if now := time.Now(); !l.paced(term, now) || !now.Before(until) {
			p.mu.Unlock()
			return
		}
		woken := l.woken()
		p.mu.Unlock()
		if !p.wait(until, woken, nil) {
			return
		}
	}
}

// holdEntries blocks after a request to a paced learner until the next one should be sent: when the
// leader has applied more than the request committed and the learner's rate allows it, or after idlePace.
func (p *pacer) holdEntries(id raft.ServerID, request *raft.AppendEntriesRequest) {
	if isFull(request) {
		return
	}
	told, idle := min(request.LeaderCommitIndex, lastProven(request)), time.Now().Add(idlePace)
	for {
		p.mu.Lock()
		l, now := p.lane(id), time.Now()
		paced, due, woken := l.paced(request.Term, now), l.due, l.woken()
		allowed := !now.Before(due) || now.Before(l.demanded) || l.wanted > told
		p.mu.Unlock()
		applied, advanced := p.watermark.get()
		if !paced || !now.Before(idle) || allowed && applied > told {
			return
		}
		until := idle
		if !allowed { // not woken by each entry
			until, advanced = due, nil
		}
		if !p.wait(until, woken, advanced) {
			return
		}
	}
}

// isFull reports whether a request is large or may have left entries out.
func isFull(request *raft.AppendEntriesRequest) bool {
	size := 0
	for _, entry := range request.Entries {
		size += len(entry.Data)
	}
	return len(request.Entries) >= maxAppendEntries || size >= largeAppend
}

// wait blocks until a time or until one of the channels is closed. It returns false on shutdown.
func (p *pacer) wait(until time.Time, one, other <-chan struct{}) bool {
	timer := time.NewTimer(time.Until(until))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-one:
	case <-other:
	case <-p.stopping:
		return false
	}
	return true
}

// demand sends a learner each entry as it commits, for demandTime.
func (p *pacer) demand(id raft.ServerID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if l := p.lanes[id]; l != nil {
		l.demanded = time.Now().Add(demandTime)
		l.reconsider()
	}
}

// Expedite sends the committed entries up to index to the learners among ids now, instead of with
// their next batch. It is a hint on the leader, and is ignored while it is given for more than 100
// learners a second: batches are then needed most.
func (p *pacer) Expedite(index uint64, ids []peer.ID) {
	for _, id := range ids {
		server := p.handle.peerIDs.encode(id)
		p.mu.Lock()
		if l := p.lanes[server]; l != nil && l.term != 0 {
			now := time.Now()
			debt := min(max(p.expedited.Sub(now), 0)+expediteCost, 2*expediteWindow)
			if p.expedited = now.Add(debt); debt <= expediteWindow {
				l.wanted = max(l.wanted, index)
				l.reconsider()
			}
		}
		p.mu.Unlock()
	}
}

// flush sends a paced learner everything that the leader has applied, and waits at most heartbeatPace
// for it to arrive. A batch may take many messages, and Raft sends a removed peer only one more.
func (p *pacer) flush(ctx context.Context, id raft.ServerID) {
	applied, _ := p.watermark.get()
	until := time.Now().Add(heartbeatPace)
	p.mu.Lock()
	l := p.lane(id)
	l.wanted, l.flushing = max(l.wanted, applied), max(l.flushing, applied)
	l.reconsider()
	p.mu.Unlock()
	for ctx.Err() == nil && time.Now().Before(until) {
		p.mu.Lock()
		behind, woken := l.term != 0 && l.paced(l.term, time.Now()) && l.told < applied, l.woken()
		p.mu.Unlock()
		if !behind || !p.wait(until, woken, ctx.Done()) {
			return
		}
	}
}

// suspend stops pacing a learner whose membership is about to change, and waits at most limit for
// its next answer. Raft would otherwise take a new voter for unreachable, and step down if the
// quorum needs it. It would also not send a learner the entry that removes it.
func (p *pacer) suspend(ctx context.Context, id raft.ServerID, limit time.Duration) {
	p.flush(ctx, id)
	p.mu.Lock()
	l := p.lane(id)
	l.suspended = time.Now().Add(suspendTime)
	l.wake()
	wasPaced, answered := l.term != 0, l.woken() // record wakes a suspended lane
	p.mu.Unlock()
	if wasPaced {
		p.wait(time.Now().Add(limit), answered, ctx.Done())
	}
}

// mayPipeline reports whether Raft may send to a follower without waiting for its answers, which
// would bypass the pacer.
func (p *pacer) mayPipeline(id raft.ServerID) bool {
	if isLearner, _ := p.handle.learner(id); !isLearner {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Now().Before(p.lane(id).suspended)
}

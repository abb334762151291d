package consensus

import (
	"bytes"
	"encoding/binary"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// A settled voter gets a heartbeat after half of its timeout, or of the leader's lease if that is shorter, less
	// settledMargin. The margin keeps a short timeout from leaving too little for the pauses of a busy machine.
	settledMargin = 75 * time.Millisecond
	// settleTime is how long nothing must have been logged before heartbeats slow down. A busy voter answers late.
	settleTime = time.Second
	// settledProbe is the time between the empty requests to a settled voter. They show that its pipeline still works.
	settledProbe = 10 * time.Second
)

// A voter is settled while its last response to a heartbeat says that it has committed the leader's whole log. Raft
// would keep sending it the commit index, and up to ten heartbeats per timeout. Requests are only delayed or left out: no
// response is invented, so Raft counts no contact for them. See DESIGN.md.

// logEnd is the end of this peer's log, including a write in progress.
type logEnd struct {
	index   uint64
	movedAt time.Time
	moved   chan struct{} // closed when index changes; nil without waiters
}

// watchedLogs tells the pacer of each write to the log, before it begins.
type watchedLogs struct {
	raft.LogStore
	storing func(last uint64)
}

// StoreLogs stores entries.
func (w watchedLogs) StoreLogs(entries []*raft.Log) error {
	if len(entries) > 0 {
		w.storing(entries[len(entries)-1].Index)
	}
	return w.LogStore.StoreLogs(entries)
}

// storing ends the holds of settled voters, so that the entries up to an index go out without delay.
func (p *pacer) storing(last uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.end.moved != nil {
		close(p.end.moved)
	}
	p.end = logEnd{index: last, movedAt: time.Now()}
}

// recordHeartbeat notes whether the outcome of a heartbeat, which began at a time, leaves its follower settled.
func (p *pacer) recordHeartbeat(id raft.ServerID, term uint64, began time.Time, resp *raft.AppendEntriesResponse, err error) {
	timeout := settledTimeout(resp)
	settled := err == nil && resp.Success && timeout > 0 && resp.Term == term && p.handle.leads(term)
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.lane(id)
	if settled {
		// All voters are due at the same moments, so that the leader wakes once for them.
		pace := max(min(timeout, p.lease)/2-settledMargin, 1)
		l.settled, l.beat = resp.LastLog, began.Add(pace-began.Sub(p.end.movedAt).Abs()%pace)
	} else if l.settled != 0 {
		l.settled = 0
		l.reconsider()
	}
}

// isSettled must be called with p.mu held.
func (p *pacer) isSettled(l *lane) bool {
	return l.settled != 0 && l.settled == p.end.index && !l.offered && !time.Now().Before(l.suspended)
}

// holdSettled blocks while a voter is settled, at most until the time that until returns under p.mu. It reports
// whether that time has come.
func (p *pacer) holdSettled(id raft.ServerID, until func(*lane) time.Time) (expired bool) {
	for {
		p.mu.Lock()
		l := p.lane(id)
		settled, end := p.isSettled(l), until(l)
		if expired = !time.Now().Before(end); expired || !settled {
			p.mu.Unlock()
			return expired
		}
		if p.end.moved == nil {
			p.end.moved = make(chan struct{})
		}
		woken, moved := l.woken(), p.end.moved
		p.mu.Unlock()
		if !p.wait(end, woken, moved) {
			return false
		}
	}
}

// holdVoterHeartbeat blocks until a settled voter is due for a heartbeat.
func (p *pacer) holdVoterHeartbeat(id raft.ServerID) {
	p.holdSettled(id, func(l *lane) time.Time {
		if time.Since(p.end.movedAt) < settleTime {
			return time.Time{}
		}
		return l.beat
	})
}

// holdEmpty blocks a request that would tell a settled voter nothing, and reports whether to leave it out. That is
// so if the log has grown meanwhile, and Raft then builds another. After a failed heartbeat it tests the pipeline.
func (p *pacer) holdEmpty(id raft.ServerID, request *raft.AppendEntriesRequest) (omit bool) {
	if len(request.Entries) > 0 {
		return false
	}
	p.mu.Lock()
	l := p.lane(id)
	redundant := p.isSettled(l) && l.settled == request.PrevLogEntry
	p.mu.Unlock()
	if !redundant {
		return false
	}
	probe := time.Now().Add(settledProbe)
	p.holdSettled(id, func(*lane) time.Time { return probe })
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.end.index != request.PrevLogEntry
}

// settledMark begins the sender's address in the response of a settled voter, and its HeartbeatTimeout follows as a
// varint. Raft does not read that address.
const settledMark = "\x00"

// markSettled marks this voter's successful response to a heartbeat, if its whole log is committed.
func (p *pacer) markSettled(response *raft.AppendEntriesResponse) {
	if r := p.handle.raft.Load(); r != nil && r.CommitIndex() == response.LastLog {
		response.Addr = binary.AppendVarint([]byte(settledMark), int64(p.timeout))
	}
}

// settledTimeout returns the HeartbeatTimeout in a marked response, or 0. It may be shorter than the leader's.
func settledTimeout(response *raft.AppendEntriesResponse) time.Duration {
	if mark, marked := bytes.CutPrefix(response.Addr, []byte(settledMark)); marked {
		timeout, _ := binary.Varint(mark)
		return time.Duration(timeout)
	}
	return 0
}

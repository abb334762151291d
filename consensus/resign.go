package consensus

import (
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// abstainTimeouts is for how many election timeouts a sick peer leaves an election to the others. It
	// then stands, because it may have the only complete log.
	abstainTimeouts = 10
	// resignInterval is how long a sick peer that was elected again stays the leader, unless its disk is stalled.
	resignInterval = time.Minute
)

var errSick = errors.New("this peer is sick, and leaves the leadership to another")

// resignation records the last term that this peer gave up as the leader. Raft's main goroutine may be blocked in
// a write and unable to step down, so the peer stops sending instead. To the others that is a partition, which Raft
// tolerates. The zero value is ready to use.
type resignation struct {
	mu   sync.Mutex
	term uint64
	at   time.Time
	next chan struct{} // closed at the next resignation; nil if nobody waits
}

// last returns the term and time of the last resignation, or zeros.
func (r *resignation) last() (term uint64, at time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.term, r.at
}

// covers reports whether this peer has given up a term.
func (r *resignation) covers(term uint64) bool {
	last, _ := r.last()
	return last > 0 && term <= last
}

// of returns a channel that is closed once this peer has given up a term.
func (r *resignation) of(term uint64) <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.term > 0 && term <= r.term {
		done := make(chan struct{})
		close(done)
		return done
	}
	if r.next == nil {
		r.next = make(chan struct{})
	}
	return r.next
}

// record gives up a term, and reports whether that is new.
func (r *resignation) record(term uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if term <= r.term {
		return false
	}
	if r.next != nil {
		close(r.next)
	}
	r.term, r.at, r.next = term, time.Now(), nil
	return true
}

// resigned returns a channel that is closed once this peer has given up its current term. Raft must have started.
func (d *raftHandle) resigned() <-chan struct{} { return d.resignation.of(d.raft.Load().CurrentTerm()) }

// maySend reports whether a leader's message of a term may be sent. It resigns if the monitor says so: Raft sends
// heartbeats from goroutines that never wait for the disk.
func (l *Log) maySend(term uint64) bool {
	r := &l.handle.resignation
	if l.mustResign() && l.handle.leads(term) {
		if _, at := r.last(); (time.Since(at) >= resignInterval || l.health.Stalled()) && r.record(term) {
			l.leaderSignal.broadcast()
			l.logger.Error("giving up the leadership, because this peer is sick", "term", term)
		}
	}
	return !r.covers(term)
}

func (l *Log) mustResign() bool {
	select {
	case <-l.stopping: // the monitor has stopped, and the transfer at shutdown needs the disk
		return l.health.Stalled()
	default:
		return l.health.Resign.Load()
	}
}

// abstains reports whether this peer must not stand for election now.
func (l *Log) abstains() bool {
	r := l.handle.raft.Load()
	if r == nil || !l.health.Sick.Load() {
		return false
	}
	_, resigned := l.handle.resignation.last()
	return min(time.Since(r.LastContact()), time.Since(resigned)) < abstainTimeouts*l.config.ElectionTimeout
}

// timedLogs measures the writes to the log.
type timedLogs struct {
	raft.LogStore
	begin func() (done func())
}

// StoreLogs stores entries.
func (t timedLogs) StoreLogs(entries []*raft.Log) error {
	defer t.begin()()
	return t.LogStore.StoreLogs(entries)
}

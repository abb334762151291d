package sickness

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// Writes faster than slowWrite are not reported, so that the reports of a healthy peer do not change.
	slowWrite = time.Second
	// slowMemory is how long a slow write is reported. It is shorter than recoveryTime, so that a disk that
	// has recovered does not excuse the next one.
	slowMemory = 10 * time.Second
	// A series of slow writes in one directory is reported once it has both this many writes and this length.
	seriesWrites = 4
	seriesLength = 10 * time.Second
	// maxStep limits how much a write ages between two readings. Reports are less far apart, unless the
	// process was suspended.
	maxStep = 3 * time.Second
)

// Local has this peer's measurements of itself, and the verdicts that follow from those of all peers.
// No method waits for a disk.
type Local struct {
	// Links returns the loss on this peer's connections, and Members the Raft configuration. Both are optional,
	// and must be set before the monitor runs.
	Links   func() []api.LinkLoss
	Members func() []api.RaftMember
	Relayed func() []peer.ID // likewise; see api.Vitals

	// Sick is the last verdict on this peer. Resign means that it also leads, and that healthy voters can elect
	// another leader. The monitor sets both.
	Sick, Resign atomic.Bool

	// Peers has the verdicts on all members. The monitor updates it.
	Peers *Table

	mu        sync.Mutex
	writes    []*write // unfinished, oldest first
	slowest   time.Duration
	slowestAt time.Time
	read      uint64            // the last argument of NoteReads
	slow      map[string]series // by directory
	snapshots map[peer.ID]int   // transfers in progress, by receiver
}

// NewLocal returns the Local of a healthy peer.
func NewLocal() *Local {
	return &Local{Peers: new(Table), slow: map[string]series{}, snapshots: map[peer.ID]int{}}
}

// series is a run of slow writes with no fast one in between.
type series struct {
	writes       int
	fastest      time.Duration // of the recent ones
	began, ended time.Time
}

func (s series) with(took time.Duration, now time.Time) series {
	switch began := now.Add(-took); {
	case took < slowWrite:
		return series{}
	case began.Sub(s.ended) >= slowMemory:
		return series{1, took, began, now}
	}
	return series{s.writes + 1, min(s.fastest+s.fastest/8, took), s.began, now}
}

type write struct {
	dir    string
	waited time.Duration // as of read
	read   time.Time
}

func (w *write) age(now time.Time) time.Duration {
	w.waited, w.read = w.waited+min(now.Sub(w.read), maxStep), now
	return w.waited
}

// TimeWrite measures a small write in dir, until done is called.
func (l *Local) TimeWrite(dir string) (done func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	w := &write{dir: dir, read: time.Now()}
	l.writes = append(l.writes, w)
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.writes = slices.DeleteFunc(l.writes, func(other *write) bool { return other == w })
		now := time.Now()
		took := w.age(now)
		l.slow[dir] = l.slow[dir].with(took, now)
		if took >= slowWrite && (took >= l.slowest || now.Sub(l.slowestAt) >= slowMemory/2) {
			l.slowest, l.slowestAt = took, now
		}
	}
}

// SendSnapshot records that a follower is receiving a snapshot, until done is called.
func (l *Local) SendSnapshot(to peer.ID) (done func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.snapshots[to]++
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.snapshots[to]--; l.snapshots[to] == 0 {
			delete(l.snapshots, to)
		}
	}
}

// SendsSnapshot reports whether a follower is receiving a snapshot, and so cannot apply entries.
func (l *Local) SendsSnapshot(to peer.ID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.snapshots[to] > 0
}

// NoteReads takes the total bytes that the process has read from disks, every few seconds. Writes that
// wait behind many reads do not show that a disk is slow.
func (l *Local) NoteReads(total uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if total-l.read >= BusyBytes {
		clear(l.slow)
	}
	l.read = total
}

// Disks returns the part of the vitals that describes the disks.
func (l *Local) Disks() (v api.Vitals) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	for _, w := range l.writes {
		if age := w.age(now); age >= slowWrite && age > v.DiskWait {
			v.DiskWait, v.DiskPath = age, w.dir
		}
	}
	for dir, s := range l.slow {
		if s.writes >= seriesWrites && s.ended.Sub(s.began) >= seriesLength && now.Sub(s.ended) < slowMemory && s.fastest > v.SlowWrite {
			v.SlowWrite, v.SlowPath = s.fastest, dir
		}
	}
	if now.Sub(l.slowestAt) < slowMemory {
		v.DiskSlowest = l.slowest
	}
	return v
}

// Stalled reports whether a write has waited for long enough to make this peer sick.
func (l *Local) Stalled() bool { return Stalled(l.Disks()) }

// Blocked reports whether a disk is stalled, or so slow that this peer is sick.
func (l *Local) Blocked() bool {
	v := l.Disks()
	return Stalled(v) || v.SlowWrite > 0 && l.Sick.Load()
}

// Vitals returns all current measurements.
func (l *Local) Vitals() api.Vitals {
	v := l.Disks()
	if l.Links != nil {
		v.Links = l.Links()
	}
	if l.Relayed != nil {
		v.Relayed = l.Relayed()
	}
	return v
}

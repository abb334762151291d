package sickness

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// Writes faster than slowWrite are not reported, so that the reports of a healthy peer do not change.
	slowWrite = time.Second
	// slowMemory is how long a slow write is reported. It is shorter than recoveryTime, so that a disk that
	// has recovered does not excuse the next one.
	slowMemory = 10 * time.Second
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

	// Sick is the last verdict on this peer. Resign means that it also leads, and that healthy voters can elect
	// another leader. The monitor sets both.
	Sick, Resign atomic.Bool

	// Peers has the verdicts on all members. The monitor updates it.
	Peers *Table

	mu        sync.Mutex
	writes    []*write // unfinished, oldest first
	slowest   time.Duration
	slowestAt time.Time
}

// NewLocal returns the Local of a healthy peer.
func NewLocal() *Local { return &Local{Peers: new(Table)} }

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
		if took := w.age(now); took >= slowWrite && (took >= l.slowest || now.Sub(l.slowestAt) >= slowMemory/2) {
			l.slowest, l.slowestAt = took, now
		}
	}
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
	if now.Sub(l.slowestAt) < slowMemory {
		v.DiskSlowest = l.slowest
	}
	return v
}

// Stalled reports whether a write has waited for long enough to make this peer sick.
func (l *Local) Stalled() bool { return Stalled(l.Disks()) }

// Vitals returns all current measurements.
func (l *Local) Vitals() api.Vitals {
	v := l.Disks()
	if l.Links != nil {
		v.Links = l.Links()
	}
	return v
}

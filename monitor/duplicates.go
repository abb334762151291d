package monitor

import (
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// minAlternations is how often each of two processes must report after the other to prove that both
	// are running. After a restart the old process can appear once more, through a delayed report.
	minAlternations = 2
	// minRepeats is how many repeated sequence numbers in reports prove that two processes share a key.
	// A machine cloned while running has two processes with the same process ID and counter.
	minRepeats = 3
	// seqHistory is the number of sequence numbers remembered per process.
	seqHistory = 32
	// duplicateAlertTTL is how long a duplicate identity stays reported.
	duplicateAlertTTL = 10 * time.Minute
	// leaderlessGap is the longest time between two of the "am I still a member?" queries that a peer
	// sends while it has no leader.
	leaderlessGap = 6 * time.Second
	// leaderlessUp is how long the leader must keep seeing a peer as up, while that peer says it has no
	// leader, to prove a duplicate. A single process without a leader sends no reports and is marked
	// suspect within seconds.
	leaderlessUp = 20 * time.Second
)

// duplicateDetector tracks the processes that report with one peer key. There is only one unless a
// machine or data directory was copied.
type duplicateDetector struct {
	last      uint64 // the process that reported last
	processes map[uint64]*processHistory
}

type processHistory struct {
	seqs         []uint64 // recent sequence numbers
	at           time.Time
	alternations int // times it reported after another process
	repeats      int // times a sequence number was repeated
	repeated     time.Time
}

// observe records a report, forgets processes that have been silent for too long, and reports
// whether two are certainly running.
func (t *duplicateDetector) observe(report api.PeerReport, now time.Time, silent time.Duration) (duplicate bool) {
	if report.Process == 0 {
		return false
	}
	if t.processes == nil {
		t.processes = map[uint64]*processHistory{}
	}
	maps.DeleteFunc(t.processes, func(_ uint64, p *processHistory) bool { return now.Sub(p.at) >= silent })
	p := t.processes[report.Process]
	if p == nil {
		p = &processHistory{}
		t.processes[report.Process] = p
	} else if t.last != report.Process && report.Seq > slices.Max(p.seqs) {
		p.alternations++
	}
	if now.Sub(p.repeated) >= silent {
		p.repeats = 0
	}
	if slices.Contains(p.seqs, report.Seq) {
		p.repeats, p.repeated = p.repeats+1, now
	}
	p.seqs = append(p.seqs[max(0, len(p.seqs)-seqHistory+1):], report.Seq)
	p.at, t.last = now, report.Process
	duplicate = p.repeats >= minRepeats
	for process, other := range t.processes {
		duplicate = duplicate || process != report.Process && other.alternations >= minAlternations && p.alternations >= minAlternations
	}
	return duplicate
}

// leaderless is a period in which a peer without a leader keeps asking whether it is still a member. A change of
// the leader ends it, because a single process then both asks and reports.
type leaderless struct {
	since, last   time.Time
	leaderChanged <-chan struct{}
}

func (l leaderless) ended(now time.Time) bool {
	select {
	case <-l.leaderChanged:
		return true
	default:
		return now.Sub(l.last) >= leaderlessGap
	}
}

// Leaderless records that a peer queried its membership, as peers do when they have no leader. If
// the leader keeps receiving reports under that ID meanwhile, two processes share the identity, and
// this peer's next report says so. This finds a duplicate that the leader never talks to.
func (m *Monitor) Leaderless(id peer.ID) {
	view, _ := m.Lookup(id)
	now, leaderChanged := time.Now(), m.deps.LeaderChanged()
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.leaderless, func(_ peer.ID, l leaderless) bool { return l.ended(now) })
	if view.State != api.PeerUp {
		delete(m.leaderless, id)
		return
	}
	l, again := m.leaderless[id]
	if !again {
		l.since, l.leaderChanged = now, leaderChanged
	}
	l.last = now
	m.leaderless[id] = l
}

// doubled returns the peers that have no leader although the leader receives reports under their ID.
func (m *Monitor) doubled() []peer.ID {
	m.mu.Lock()
	defer m.mu.Unlock()
	var found []peer.ID
	for id, l := range m.leaderless {
		if l.last.Sub(l.since) >= leaderlessUp && !l.ended(time.Now()) {
			found = append(found, id)
		}
	}
	return found
}

// detectDuplicates checks a report for evidence that its sender or another peer runs twice. It only
// raises an alert, so that a copied key cannot be used to stop the original. The caller holds m.mu.
func (m *Monitor) detectDuplicates(report api.PeerReport, now time.Time) {
	s := m.peers[report.Peer]
	duplicate := s.duplicates.observe(report, now, m.cfg.DownAfter)
	if !duplicate && now.Sub(s.view.Twin) >= duplicateAlertTTL {
		s.view.Twin = time.Time{}
	}
	if duplicate {
		m.flagDuplicate(s, now)
	}
	for _, id := range report.Doubled {
		if other := m.peers[id]; other != nil && other.view.State == api.PeerUp {
			m.flagDuplicate(other, now)
		}
	}
}

func (m *Monitor) flagDuplicate(s *peerStatus, now time.Time) {
	if now.Sub(s.view.Twin) < duplicateAlertTTL {
		return
	}
	m.deps.Logger.Error("duplicate identity: two processes are using one peer's key, probably from a copied machine or data directory; "+
		"stop the copy", "peer", s.view.Report.Peer, "name", s.view.Report.Name)
	s.view.Twin = now
	m.signalChange()
}

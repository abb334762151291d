package monitor

import (
	"cmp"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// shutdown is the last clean shutdown of a peer. It is open until the peer is up again or its next process fails.
// Every peer keeps them, and reports and digests repeat the open ones, so that a leader that has just been elected
// or restarted knows them. Both times are on this peer's clock.
type shutdown struct {
	process uint64
	at      time.Time // when its final report arrived; zero if another peer passed it on
	since   time.Time // when the absence began; zero once it is closed
}

func (s shutdown) open() bool { return !s.since.IsZero() }

// follows reports whether report is not known to come from another process. Seq is 0 if the peer never reported.
func (s shutdown) follows(report *api.PeerReport) bool {
	return report.Process == s.process || report.Seq == 0
}

// recordShutdown handles the final report of a process, on any peer.
func (m *Monitor) recordShutdown(report api.PeerReport) {
	view, _ := m.Lookup(report.Peer)
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	next := shutdown{process: report.Process, at: now, since: now}
	// Restarts of a peer whose node does not work must not postpone its repair.
	if last := m.shutdowns[report.Peer]; report.NodeError != "" && (last.open() || view.State == api.PeerNodeDown) {
		next.since = last.since
	}
	m.shutdowns[report.Peer] = next
}

// closeShutdown ends a peer's announced absence. The record stays, so that a late message cannot reopen it. The
// caller holds m.mu.
func (m *Monitor) closeShutdown(id peer.ID) {
	if last := m.shutdowns[id]; last.open() {
		last.since = time.Time{}
		m.shutdowns[id] = last
	}
}

// openShutdowns lists the open shutdowns, ordered by peer. The caller holds m.mu.
func (m *Monitor) openShutdowns(now time.Time) (list []api.Shutdown) {
	for id, last := range m.shutdowns {
		if last.open() {
			list = append(list, api.Shutdown{Peer: id, Process: last.process, Age: now.Sub(last.since)})
		}
	}
	slices.SortFunc(list, func(a, b api.Shutdown) int { return cmp.Compare(a.Peer, b.Peer) })
	return list
}

func shutdownOf(listed api.Shutdown, now time.Time) shutdown {
	return shutdown{process: listed.Process, since: now.Add(-max(0, listed.Age))}
}

// adoptShutdowns takes from a report the shutdowns that the leader has missed, unless it knows of a later process.
// The caller holds m.mu.
func (m *Monitor) adoptShutdowns(list []api.Shutdown, now time.Time) {
	for _, listed := range list {
		s, next := m.peers[listed.Peer], shutdownOf(listed, now)
		if s == nil || !s.unreported && now.Sub(s.lastReport) <= m.cfg.Interval || !next.follows(&s.view.Report) {
			continue
		}
		if last, known := m.shutdowns[listed.Peer]; !known || last.process != next.process && next.since.After(last.since) {
			m.shutdowns[listed.Peer] = next
		}
		if m.shutdowns[listed.Peer].open() {
			s.view.Report.Stopping = true
		}
	}
}

// storeShutdowns updates a follower's shutdowns from a digest that it has stored, and requested at sent. It keeps
// those that the leader may have missed. The caller holds m.mu.
func (m *Monitor) storeShutdowns(digest api.Digest, sent time.Time) {
	for id, last := range m.shutdowns {
		if i, member := m.findInDigest(id); !member {
			delete(m.shutdowns, id)
		} else if last.at.Before(sent) && !last.follows(&m.digest[i].Report) {
			m.closeShutdown(id)
		}
	}
	for _, listed := range digest.Shutdowns {
		if last := m.shutdowns[listed.Peer]; last.at.Before(sent) && !(last.open() && last.process == listed.Process) {
			m.shutdowns[listed.Peer] = shutdownOf(listed, sent)
		}
	}
	for i := range digest.Peers { // a leader of an older release lists none
		view := &digest.Peers[i]
		report := &view.Report
		if last := m.shutdowns[report.Peer]; report.Stopping && report.NodeError == "" && !last.open() && last.process != report.Process {
			m.shutdowns[report.Peer] = shutdown{process: report.Process, since: sent.Add(-view.Silent)}
		}
	}
}

package monitor

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

const (
	judgeInterval = 500 * time.Millisecond
	// lossyPatience multiplies the silence that is allowed for a peer that loses packets. TCP doubles its
	// timeout with each loss, so a few in a row delay the reports by many seconds.
	lossyPatience = 4
)

// silence returns the time since the peer's last report, as it counts towards suspect and down.
func (s *peerStatus) silence(now time.Time) time.Duration {
	if sick := s.view.Sick; sick != nil && sick.Cause == api.CauseSickLinks && !s.view.Report.Stopping {
		return now.Sub(s.lastReport) / lossyPatience
	}
	return now.Sub(s.lastReport)
}

// trackProgress notes whether a peer keeps up with the log and stores much, before its new report is stored.
// The caller holds m.mu.
func (m *Monitor) trackProgress(s *peerStatus, report *api.PeerReport, now time.Time) {
	last, own := &s.view.Report, m.peers[m.cfg.Self]
	behind := own != nil && report.Applied < own.view.Report.Applied && (report.Replica == nil || !report.Replica.Resyncing)
	if !behind || s.unreported || s.view.State != api.PeerUp || report.Applied != last.Applied || report.Process != last.Process {
		s.progressed = now
	} else if m.deps.Health.SendsSnapshot(report.Peer) { // the pauses between failed transfers still add up
		s.progressed = s.progressed.Add(now.Sub(s.lastReport))
	}
	if !s.unreported && distance(report.RepoBytes, last.RepoBytes) >= sickness.BusyBytes {
		s.busy = now
	}
}

// judge updates the verdicts on the leader. The caller holds m.mu.
func (m *Monitor) judge(now time.Time) {
	if now.Sub(m.judged) < judgeInterval {
		return
	}
	m.judged = now
	running := make([]sickness.Evidence, 0, len(m.sorted))
	for _, s := range m.sorted {
		if s.view.State == api.PeerDown {
			m.setVerdict(s, sickness.Verdict{})
		} else {
			running = append(running, m.evidence(s, now))
		}
	}
	for i, verdict := range sickness.Judge(running, now) {
		m.setVerdict(m.peers[running[i].Peer], verdict)
	}
	m.applyVerdicts()
}

func (m *Monitor) evidence(s *peerStatus, now time.Time) sickness.Evidence {
	id := s.view.Report.Peer
	e := sickness.Evidence{Peer: id, Leads: id == m.cfg.Self, Last: sickness.Verdict{Sick: s.view.Sick, Confirmed: s.confirmed},
		Busy: s.busy, Stale: s.unreported || now.Sub(s.lastReport) >= m.cfg.SuspectAfter}
	switch {
	case e.Leads:
		e.Vitals = m.deps.Health.Vitals()
	case !s.unreported:
		e.Vitals, e.Stuck = s.view.Report.Vitals, s.lastReport.Sub(s.progressed)
	}
	return e
}

func (m *Monitor) setVerdict(s *peerStatus, verdict sickness.Verdict) {
	if s.view.Sick != verdict.Sick {
		m.signalChange()
	}
	s.view.Sick, s.confirmed = verdict.Sick, verdict.Confirmed
}

// applyVerdicts passes the verdicts on to this peer's other components. The caller holds m.mu.
func (m *Monitor) applyVerdicts() {
	health := m.deps.Health
	health.Peers.Update(m.eachView)
	sick := health.Peers.Err(m.cfg.Self) != nil
	health.Sick.Store(sick)
	health.Resign.Store(sick && m.leading && m.othersCanElect())
}

// eachView yields the stored view of every peer. The caller holds m.mu.
func (m *Monitor) eachView(yield func(*api.PeerView) bool) {
	for _, s := range m.sorted {
		if !yield(&s.view) {
			return
		}
	}
	for i := 0; !m.leading && i < len(m.digest); i++ {
		if !yield(&m.digest[i]) {
			return
		}
	}
}

// othersCanElect reports whether a majority of the voters is healthy. The caller holds m.mu.
func (m *Monitor) othersCanElect() bool {
	if m.deps.Health.Members == nil {
		return false
	}
	voters, healthy := 0, 0
	for _, member := range m.deps.Health.Members() {
		if !member.Voter {
			continue
		}
		voters++
		if s := m.peers[member.ID]; s != nil && s.canElect(m.cfg.SuspectAfter) {
			healthy++
		}
	}
	return 2*healthy > voters
}

func (s *peerStatus) canElect(maxSilence time.Duration) bool {
	return !s.unreported && time.Since(s.lastReport) < maxSilence && !s.view.Refuses && !s.view.Report.Stopping &&
		s.view.Sick == nil && !sickness.Stalled(s.view.Report.Vitals)
}

// sameHealth reports whether two views of a peer agree on its state and on whether it is sick.
func sameHealth(a, b *api.PeerView) bool {
	return a.State == b.State && (a.Sick == nil) == (b.Sick == nil)
}

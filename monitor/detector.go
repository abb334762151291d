package monitor

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// Receive handles a peer's report on the leader and returns the leader's view of all peers, or its
// changes if the report names a version. from is the authenticated sender. Errors: forbidden for a
// non-member or a report about another peer; no_leader on a follower.
func (m *Monitor) Receive(_ context.Context, from peer.ID, report api.PeerReport) (api.Digest, error) {
	if report.Peer != from {
		return api.Digest{}, api.Errorf(api.CodeForbidden, "peer %s sent a report about %s; a peer may only report about itself",
			from, report.Peer)
	}
	leader, _ := m.deps.Leader()
	members := m.deps.Members()
	if report.Stopping && slices.Contains(members, from) {
		m.recordShutdown(report)
	}
	if leader != m.cfg.Self {
		return api.Digest{}, api.Errorf(api.CodeNoLeader, "peer %s is not the leader", m.cfg.Self)
	}
	if !slices.Contains(members, from) {
		return api.Digest{}, api.Errorf(api.CodeForbidden, "peer %s is not a member of the cluster", from)
	}
	defer m.emitEvents()
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	m.setLeading(true, now)
	m.syncMembers(members, now)
	var has api.ViewVersion
	if report.Has != nil {
		has, report.Has = *report.Has, nil
	}
	m.adoptShutdowns(report.Shutdowns, now)
	report.Shutdowns = nil
	m.detectDuplicates(report, now)
	if !m.isStale(m.peers[from], report, now) {
		m.applyReport(m.peers[from], report, now)
	}
	if sickness.Stalled(report.Vitals) && m.peers[from].view.Sick == nil { // or a former leader would be told that it has recovered
		m.judged = time.Time{}
		m.judge(now)
	}
	return m.digestFor(has, report.Seq, now), nil
}

// checkTimeouts tracks leadership and, on the leader, marks silent peers suspect or down. The
// caller holds m.mu.
func (m *Monitor) checkTimeouts(leading bool, members []peer.ID, now time.Time) {
	m.setLeading(leading, now)
	if !leading {
		return
	}
	m.syncMembers(members, now)
	for id, s := range m.peers {
		// A peer that announced its shutdown is probably restarting.
		s.view.Refuses = !s.view.Report.Stopping && m.deps.Refuses(id) >= m.cfg.RefusedAfter
		s.view.Undialable = m.deps.Undialable(id)
		switch silent := s.silence(now); {
		case silent >= m.cfg.DownAfter, s.view.Refuses:
			s.goodReports = 0
			s.downEarly = silent < m.cfg.DownAfter && (s.downEarly || s.view.State != api.PeerDown)
			m.setState(s, api.PeerDown, now)
			// Refusals can be left over from before the first report of its next process.
			if silent >= m.cfg.RefusedAfter && !s.view.Report.Stopping {
				m.closeShutdown(id)
			}
		case s.downEarly:
			// Its process is back, so it gets the normal time to report.
			s.downEarly = false
			m.setState(s, api.PeerSuspect, now)
		case silent >= m.cfg.SuspectAfter && !s.unreported && s.view.State == api.PeerUp:
			// A peer that has not reported to this leader yet gets all of DownAfter: it may not know the new leader.
			s.goodReports = 0
			m.setState(s, api.PeerSuspect, now)
		case silent >= m.cfg.SuspectAfter:
			s.goodReports = 0
		}
	}
	m.judge(now)
}

// setLeading handles a change of leadership. A new leader starts from the last leader's view with
// all timers reset. A former leader keeps its own view until the new one replies. The caller holds m.mu.
func (m *Monitor) setLeading(leading bool, now time.Time) {
	switch {
	case leading == m.leading:
		return
	case leading:
		m.leading, m.peers = true, make(map[peer.ID]*peerStatus)
		m.version = api.ViewVersion{Epoch: newEpoch()}
		for _, view := range m.digest { // the last leader's view, however old
			view.Report.Wall, view.Skew = time.Time{}, 0 // unknown until the next report
			last := m.shutdowns[view.Report.Peer]
			if last.open() && (last.follows(&view.Report) || last.at.After(m.digestAt)) {
				view.Report.Process, view.Report.Stopping = last.process, true
			}
			m.peers[view.Report.Peer] = &peerStatus{view: view, lastReport: now, confirmed: now, unreported: true}
		}
	default:
		m.leading, m.digest, m.digestAt, m.peers = false, m.appendLeadersView(nil, nil), now, nil
		m.sorted, m.version = nil, api.ViewVersion{}
		m.applyVerdicts()
	}
}

// syncMembers makes m.peers match members. The caller holds m.mu.
func (m *Monitor) syncMembers(members []peer.ID, now time.Time) {
	if m.sorted != nil && slices.Equal(members, m.members) {
		return
	}
	before := m.peers
	m.members, m.peers, m.sorted = slices.Clone(members), map[peer.ID]*peerStatus{}, nil
	for _, id := range members {
		s := before[id]
		if s == nil {
			s = &peerStatus{view: api.PeerView{Report: api.PeerReport{Peer: id}}, lastReport: now, unreported: true, neverUp: true}
			m.setState(s, api.PeerSuspect, now) // until its first report
		}
		m.peers[id] = s
		delete(before, id)
	}
	for _, id := range slices.Sorted(maps.Keys(m.peers)) {
		m.sorted = append(m.sorted, m.peers[id])
	}
	maps.DeleteFunc(m.shutdowns, func(id peer.ID, _ shutdown) bool { return m.peers[id] == nil })
	if len(before) > 0 {
		m.version.Epoch = newEpoch() // a digest of changes cannot express a removal
		m.signalChange()
	}
}

// newEpoch returns a random number other than 0, which means no version.
func newEpoch() uint64 { return rand.Uint64() | 1 }

// isStale reports whether a report was overtaken by a newer one from the same process or by its
// shutdown report. It compares sequence numbers, because clocks can be set back across a restart.
// After a long silence no report is stale: it comes from the surviving one of two duplicate
// processes. The caller holds m.mu.
func (m *Monitor) isStale(s *peerStatus, report api.PeerReport, now time.Time) bool {
	if report.Process == 0 || report.Stopping || now.Sub(s.lastReport) >= m.cfg.DownAfter {
		return false
	}
	last, stopped := s.view.Report, m.shutdowns[report.Peer]
	return report.Process == stopped.process && now.Sub(stopped.at) < m.cfg.DownAfter ||
		report.Process == last.Process && (last.Stopping || report.Seq <= last.Seq)
}

// applyReport updates a peer's state from its report. The caller holds m.mu.
func (m *Monitor) applyReport(s *peerStatus, report api.PeerReport, now time.Time) {
	s.takeSettings(&report)
	m.trackProgress(s, &report, now)
	if report.Stopping != s.view.Report.Stopping {
		m.signalChange() // placement avoids a stopped peer
	}
	s.view.Report, s.lastReport, s.unreported, s.reported = report, now, false, true
	s.transit = m.deps.Health.Peers.RoundTrip(report.Peer) / 2
	if report.NodeError != "" {
		s.goodReports = 0
		m.setState(s, s.stateWithoutNode(report, now, m.cfg.DownAfter), now)
		return
	}
	s.nodeErrorSince = time.Time{}
	s.goodReports++
	first := s.neverUp && s.view.State != api.PeerDown
	s.neverUp = false
	if first || s.goodReports >= reportsToRecover {
		m.setState(s, api.PeerUp, now)
	}
	if s.view.State == api.PeerUp && !report.Stopping {
		m.closeShutdown(report.Peer)
	}
}

// stateWithoutNode returns the state of a peer whose IPFS node is not working. An embedded node
// either starts or ends the process. An external node, or one whose repository was removed, may be
// gone permanently.
func (s *peerStatus) stateWithoutNode(report api.PeerReport, now time.Time, limit time.Duration) api.PeerState {
	if s.nodeErrorSince.IsZero() || !report.NodeAway {
		s.nodeErrorSince = now
	}
	if report.NodeAway && (s.view.State == api.PeerNodeDown || now.Sub(s.nodeErrorSince) >= limit) {
		return api.PeerNodeDown
	}
	return api.PeerSuspect
}

// setState changes a peer's state and queues the event. The caller holds m.mu.
func (m *Monitor) setState(s *peerStatus, state api.PeerState, now time.Time) {
	if s.view.State == state {
		return
	}
	before := s.view.State
	s.view.State, s.view.Since = state, now
	m.pendingEvents = append(m.pendingEvents, transition{view: s.view, before: before})
	m.signalChange()
}

// discountPause does not count time during which this process was suspended as the other peers'
// silence. The caller holds m.mu.
func (m *Monitor) discountPause(now time.Time) {
	if slept := now.Sub(m.polled); !m.polled.IsZero() && slept > m.cfg.SuspectAfter/2 {
		for _, s := range m.peers {
			if s.lastReport = s.lastReport.Add(slept); s.lastReport.After(now) {
				s.lastReport = now
			}
			s.progressed = s.lastReport
		}
	}
	m.polled = now
}

// signalChange wakes the waiters on Changed. The caller holds m.mu.
func (m *Monitor) signalChange() {
	close(m.changed)
	m.changed = make(chan struct{})
}

// emitEvents logs the queued transitions and calls StateChanged for each, in order and one at a time.
func (m *Monitor) emitEvents() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.emitting {
		return // the goroutine that is emitting will drain the queue
	}
	m.emitting = true
	for len(m.pendingEvents) > 0 {
		next := m.pendingEvents[0]
		m.pendingEvents = m.pendingEvents[1:]
		m.mu.Unlock()
		m.deps.Logger.Info("peer state changed", "peer", next.view.Report.Peer, "state", next.view.State,
			"before", next.before, "node_error", next.view.Report.NodeError, "refuses", next.view.Refuses)
		if m.deps.Events.StateChanged != nil {
			m.deps.Events.StateChanged(next.view, next.before)
		}
		m.mu.Lock()
	}
	m.emitting = false
}

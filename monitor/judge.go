package monitor

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Receive takes a peer's report on the leader, and returns the leader's view of
// all peers. from is who sent it, as the connection proves it. The error has
// code forbidden for a report about somebody else or from a stranger, and
// no_leader when this peer does not lead.
func (m *Monitor) Receive(_ context.Context, from peer.ID, report api.PeerReport) (api.Digest, error) {
	if report.Peer != from {
		return api.Digest{}, api.Errorf(api.CodeForbidden, "peer %s sent a report about %s; a peer reports about itself", from, report.Peer)
	}
	leader, _ := m.leader()
	members := m.members()
	if report.Stopping && slices.Contains(members, from) {
		m.part(report)
	}
	if leader != m.cfg.Self {
		return api.Digest{}, api.Errorf(api.CodeNoLeader, "peer %s does not lead", m.cfg.Self)
	}
	if !slices.Contains(members, from) {
		return api.Digest{}, api.Errorf(api.CodeForbidden, "peer %s is not a member of the cluster", from)
	}
	defer m.tell()
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	m.lead(true, now)
	m.enroll(members, now)
	m.notice(report, now)
	if !m.late(m.peers[from], report, now) {
		m.hear(m.peers[from], report, now)
	}
	return api.Digest{Leader: m.cfg.Self, Peers: m.views(everyone)}, nil
}

// View returns all peers that are known, in the order of their IDs. While this
// peer leads it is its own judgement, else what the leader said last, which is
// nothing before the first report came through. What is told ages: a peer is
// silent for as long as the leader's word is old, too, and its state is unknown
// once that is older than SuspectAfter.
func (m *Monitor) View() []api.PeerView {
	return m.ViewOf(everyone)
}

// ViewOf is View of some peers, without the cost of copying what is known of the others.
func (m *Monitor) ViewOf(these func(peer.ID) bool) []api.PeerView {
	leader, _ := m.leader()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.leading {
		return m.views(these)
	}
	var out []api.PeerView
	for i := range m.digest {
		if these(m.digest[i].Report.Peer) {
			out = append(out, m.digest[i])
		}
	}
	age := time.Since(m.digestAt)
	for i := range out {
		if out[i].Silent += age; leader == m.cfg.Self {
			out[i].Silent = 0 // it has just been elected, and has not listened yet: see lead
		}
		if age >= m.cfg.SuspectAfter {
			out[i].State, out[i].Since = api.PeerUnknown, m.digestAt.Add(m.cfg.SuspectAfter)
		}
	}
	return out
}

// Confirmed returns how long ago a leader answered this peer's report: 0 while
// this peer leads. false: none ever did.
func (m *Monitor) Confirmed() (time.Duration, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.leading {
		return 0, true
	}
	return time.Since(m.digestAt), !m.digestAt.IsZero()
}

// Changed returns a channel that is closed when next a peer in View comes,
// goes or changes its state. Get it before reading View.
func (m *Monitor) Changed() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.changed
}

// judge looks at the clock: who has been silent for how long. It also notices
// that leadership began or ended. Under mu.
func (m *Monitor) judge(leading bool, members []peer.ID, now time.Time) {
	m.lead(leading, now)
	if !leading {
		return
	}
	m.enroll(members, now)
	for id, s := range m.peers {
		// One that said that it stops is most likely started again.
		s.view.Refuses = !s.view.Report.Stopping && m.refuses(id) >= m.cfg.RefusedAfter
		switch silent := now.Sub(s.heard); {
		case silent >= m.cfg.DownAfter, s.view.Refuses:
			s.good = 0
			s.early = silent < m.cfg.DownAfter && (s.early || s.view.State != api.PeerDown)
			m.become(s, api.PeerDown, now)
		case s.early:
			// It has a process again, which gets the time that any other has to report.
			s.early = false
			m.become(s, api.PeerSuspect, now)
		case silent >= m.cfg.SuspectAfter && !s.mute && s.view.State == api.PeerUp:
			// One that this leader has not heard yet has the whole of DownAfter: it
			// may not know who leads.
			s.good = 0
			m.become(s, api.PeerSuspect, now)
		case silent >= m.cfg.SuspectAfter:
			s.good = 0
		}
	}
}

// lead begins or ends leadership. A new leader starts from what the last one
// said, and with everyone's clock at zero; who leads no longer goes on with
// its own judgement until the new leader sends one. Under mu.
func (m *Monitor) lead(leading bool, now time.Time) {
	switch {
	case leading == m.leading:
		return
	case leading:
		m.leading, m.peers = true, make(map[peer.ID]*subject)
		for _, view := range m.digest { // as the last leader judged them, however long ago
			view.Report.Wall, view.Skew = time.Time{}, 0 // until it tells what time it is
			if last := m.goodbyes[view.Report.Peer]; last.process == view.Report.Process && !last.said.IsZero() && now.Sub(last.said) < m.cfg.DownAfter {
				view.Report.Stopping = true
			}
			m.peers[view.Report.Peer] = &subject{view: view, heard: now, mute: true}
		}
	default:
		m.leading, m.digest, m.digestAt, m.peers = false, m.views(everyone), now, nil
	}
}

// enroll makes the subjects those who are members. Under mu.
func (m *Monitor) enroll(members []peer.ID, now time.Time) {
	for id := range m.peers {
		if !slices.Contains(members, id) {
			delete(m.peers, id)
			m.change()
		}
	}
	for _, id := range members {
		if m.peers[id] == nil {
			s := &subject{view: api.PeerView{Report: api.PeerReport{Peer: id}}, heard: now, mute: true, fresh: true}
			m.peers[id] = s
			m.become(s, api.PeerSuspect, now) // until it says something
		}
	}
}

// part notes that a peer stops: this one may lead before it is back.
func (m *Monitor) part(report api.PeerReport) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(m.goodbyes, func(_ peer.ID, last goodbye) bool { return now.Sub(last.said) >= m.cfg.DownAfter })
	m.goodbyes[report.Peer] = goodbye{process: report.Process, said: now}
}

// late says whether a report was overtaken by a newer one of its process, or by the
// goodbye, which is the last word of a process. What the clocks say does not count: they
// can be set back while a peer restarts. No report is on its way for long: what comes after
// a silence is of the twin that is left. Under mu.
func (m *Monitor) late(s *subject, report api.PeerReport, now time.Time) bool {
	if report.Process == 0 || report.Stopping || now.Sub(s.heard) >= m.cfg.DownAfter {
		return false
	}
	last, parted := s.view.Report, m.goodbyes[report.Peer]
	return report.Process == parted.process && now.Sub(parted.said) < m.cfg.DownAfter || report.Process == last.Process && (last.Stopping || report.Seq <= last.Seq)
}

// hear judges a report. Under mu.
func (m *Monitor) hear(s *subject, report api.PeerReport, now time.Time) {
	s.view.Report, s.heard, s.mute = report, now, false
	if report.NodeError != "" {
		s.good = 0
		m.become(s, s.withoutNode(report, now, m.cfg.DownAfter), now)
		return
	}
	s.broken = time.Time{}
	s.good++
	first := s.fresh && s.view.State != api.PeerDown
	s.fresh = false
	if first || s.good >= trusted {
		m.become(s, api.PeerUp, now)
	}
}

// withoutNode is the state of a peer whose IPFS node does not work. One in the peer's
// process opens, or the process ends; one that runs elsewhere, or whose repository was
// taken away, may be gone for good.
func (s *subject) withoutNode(report api.PeerReport, now time.Time, limit time.Duration) api.PeerState {
	if s.broken.IsZero() || !report.NodeAway {
		s.broken = now
	}
	if report.NodeAway && (s.view.State == api.PeerNodeDown || now.Sub(s.broken) >= limit) {
		return api.PeerNodeDown
	}
	return api.PeerSuspect
}

// become changes a state, once. Under mu.
func (m *Monitor) become(s *subject, state api.PeerState, now time.Time) {
	if s.view.State == state {
		return
	}
	before := s.view.State
	s.view.State, s.view.Since = state, now
	m.untold = append(m.untold, transition{view: s.view, before: before})
	m.change()
}

// awake forgives everyone the time for which this process itself stood still:
// it was not they who were silent. Under mu.
func (m *Monitor) awake(now time.Time) {
	if slept := now.Sub(m.polled); !m.polled.IsZero() && slept > m.cfg.SuspectAfter/2 {
		for _, s := range m.peers {
			if s.heard = s.heard.Add(slept); s.heard.After(now) {
				s.heard = now
			}
		}
	}
	m.polled = now
}

// views returns the leader's judgement in the order of peer IDs. Under mu.
func (m *Monitor) views(these func(peer.ID) bool) []api.PeerView {
	var out []api.PeerView
	now := time.Now()
	for id, s := range m.peers {
		if !these(id) {
			continue
		}
		view := s.view
		view.Silent = now.Sub(s.heard)
		if wall := view.Report.Wall; !wall.IsZero() && view.Report.Peer != m.cfg.Self {
			// Its clock has gone on since; ours may have been set just now.
			view.Skew = wall.Add(view.Silent).Sub(m.wall())
		}
		out = append(out, view)
	}
	slices.SortFunc(out, func(a, b api.PeerView) int {
		return strings.Compare(string(a.Report.Peer), string(b.Report.Peer))
	})
	return out
}

// change wakes those who wait for Changed. Under mu.
func (m *Monitor) change() {
	close(m.changed)
	m.changed = make(chan struct{})
}

// tell calls the event for each transition, in their order, one at a time.
func (m *Monitor) tell() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.telling {
		return // whoever does it will see ours, too
	}
	m.telling = true
	for len(m.untold) > 0 {
		next := m.untold[0]
		m.untold = m.untold[1:]
		m.mu.Unlock()
		m.logger.Info("peer state changed", "peer", next.view.Report.Peer, "state", next.view.State,
			"before", next.before, "node_error", next.view.Report.NodeError, "refuses", next.view.Refuses)
		if m.events.StateChanged != nil {
			m.events.StateChanged(next.view, next.before)
		}
		m.mu.Lock()
	}
	m.telling = false
}

func everyone(peer.ID) bool { return true }

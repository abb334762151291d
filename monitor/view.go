package monitor

import (
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// View returns all known peers, ordered by ID. On a follower it is the leader's view as of its last
// reply, or empty before the first. The reply's age is added to each peer's Silent, and all states
// become unknown once it is older than SuspectAfter.
func (m *Monitor) View() []api.PeerView { return m.ViewOf(nil) }

// ViewOf is View for the selected peers only, which avoids copying the others. nil selects all.
func (m *Monitor) ViewOf(selected func(peer.ID) bool) []api.PeerView {
	return m.appendView(nil, selected)
}

// WithView calls use with the result of View, in memory that is reused afterwards. It is for
// periodic checks, whose copies would be most of the garbage of an idle peer.
func (m *Monitor) WithView(use func([]api.PeerView)) {
	buffer, _ := m.buffers.Get().(*[]api.PeerView)
	if buffer == nil {
		buffer = new([]api.PeerView)
	}
	defer m.buffers.Put(buffer)
	*buffer = m.appendView((*buffer)[:0], nil)
	use(*buffer)
}

func (m *Monitor) appendView(out []api.PeerView, selected func(peer.ID) bool) []api.PeerView {
	leader, _ := m.deps.Leader()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.leading {
		return m.appendLeadersView(out, selected)
	}
	if selected == nil {
		out = slices.Grow(out, len(m.digest))
	}
	age := time.Since(m.digestAt)
	for i := range m.digest {
		if selected == nil || selected(m.digest[i].Report.Peer) {
			out = append(out, m.digest[i])
			m.addAge(&out[len(out)-1], age, leader)
		}
	}
	return out
}

// Lookup is View for one peer. It returns false if the peer is unknown.
func (m *Monitor) Lookup(id peer.ID) (view api.PeerView, known bool) {
	leader, _ := m.deps.Leader()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.leading {
		s := m.peers[id]
		if s == nil {
			return api.PeerView{}, false
		}
		return m.viewOf(s, time.Now(), m.deps.Wall()), true
	}
	i, known := m.findInDigest(id)
	if known {
		view = m.digest[i]
		m.addAge(&view, time.Since(m.digestAt), leader)
	}
	return view, known
}

// addAge adjusts a copy from the cached view for the age of the leader's reply. The caller holds m.mu.
func (m *Monitor) addAge(view *api.PeerView, age time.Duration, leader peer.ID) {
	view.Stopped = m.shutdowns[view.Report.Peer].since
	if view.Silent += age; leader == m.cfg.Self {
		view.Silent = 0 // just elected; setLeading restarts the timers
	}
	if age >= m.cfg.SuspectAfter {
		view.State, view.Since = api.PeerUnknown, m.digestAt.Add(m.cfg.SuspectAfter)
	}
}

// appendLeadersView appends the leader's view of the selected peers, or of all for nil, ordered by
// peer ID. The caller holds m.mu.
func (m *Monitor) appendLeadersView(out []api.PeerView, selected func(peer.ID) bool) []api.PeerView {
	if selected == nil {
		out = slices.Grow(out, len(m.sorted))
	}
	now, wall := time.Now(), m.deps.Wall()
	for _, s := range m.sorted {
		if selected == nil || selected(s.view.Report.Peer) {
			out = append(out, m.viewOf(s, now, wall))
		}
	}
	return out
}

// viewOf returns the leader's view of one peer. The caller holds m.mu.
func (m *Monitor) viewOf(s *peerStatus, now, wall time.Time) api.PeerView {
	view := s.view
	view.Silent, view.Stopped = now.Sub(s.lastReport), m.shutdowns[view.Report.Peer].since
	if reported := view.Report.Wall; !reported.IsZero() && view.Report.Peer != m.cfg.Self {
		// Advance the reported time by its age and compare it with the current clock, which may just have been set.
		view.Skew = reported.Add(s.transit + view.Silent).Sub(wall)
	}
	return view
}

// Confirmed returns the time since a leader last answered this peer's report, or 0 on the leader.
// It returns false if no leader ever has.
func (m *Monitor) Confirmed() (time.Duration, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.leading {
		return 0, true
	}
	return time.Since(m.digestAt), !m.digestAt.IsZero()
}

// Changed returns a channel that is closed when a peer next joins, leaves, changes state, falls sick or
// recovers. Call it before View.
func (m *Monitor) Changed() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.changed
}

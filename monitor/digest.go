package monitor

import (
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// refreshedPerDigest is how many peers each digest includes in turn, changed or not. That delivers
	// the changes that are within the tolerances.
	refreshedPerDigest = 5
	// A byte count has changed when it differs by more than both byteTolerance and one part in
	// byteToleranceParts. Logs, other programs and health checks move these counts on an idle peer.
	byteTolerance      = 1 << 20
	byteToleranceParts = 1000
	skewTolerance      = 500 * time.Millisecond
)

// digestFor returns the leader's answer to a report: the peers that changed after the version that
// the sender has, or all of them if that is not a version of this leader. The caller holds m.mu.
func (m *Monitor) digestFor(has api.ViewVersion, seq uint64, now time.Time) api.Digest {
	digest := api.Digest{Leader: m.cfg.Self, Shutdowns: m.openShutdowns(now)}
	if has.Epoch == m.version.Epoch && has.Revision <= m.version.Revision {
		digest.Since = has.Revision
	}
	n, wall := uint64(len(m.sorted)), m.deps.Wall()
	first := seq * refreshedPerDigest % n
	for i, s := range m.sorted {
		m.publish(s, now, wall)
		if s.revision > digest.Since || (uint64(i)+n-first)%n < refreshedPerDigest {
			digest.Peers = append(digest.Peers, m.viewOf(s, now, wall))
		}
	}
	digest.Version = m.version
	return digest
}

// publish gives a peer a new revision if it has changed since its last one. The caller holds m.mu.
func (m *Monitor) publish(s *peerStatus, now, wall time.Time) {
	was, view := &s.published, m.viewOf(s, now, wall)
	// Followers let the last report of an overdue peer age, so they must learn of the next one.
	unchanged := s.revision > 0 && m.overdue(was) == m.overdue(&view) && (view.Skew-was.Skew).Abs() <= skewTolerance &&
		was.State == view.State && was.Since.Equal(view.Since) && was.Refuses == view.Refuses && was.Twin.Equal(view.Twin) &&
		was.Undialable == view.Undialable && was.Sick == view.Sick && (!s.reported || !m.overdue(was) && sameReport(was.Report, view.Report))
	s.reported = false
	if !unchanged {
		m.version.Revision++
		s.published, s.revision = view, m.version.Revision
	}
}

// overdue reports whether a peer has missed a report, or has sent none with its time to this leader.
func (m *Monitor) overdue(view *api.PeerView) bool {
	return view.Silent >= m.cfg.Interval*3/2 || view.Report.Wall.IsZero()
}

// sameReport reports whether two reports differ only in what advances with time, and in byte counts
// within the tolerance. Every other field counts, including those that are added later.
func sameReport(a, b api.PeerReport) bool {
	if !near(a.FreeBytes, b.FreeBytes) || !near(a.RepoBytes, b.RepoBytes) || !sameWorkload(a.Workload, b.Workload) ||
		!slices.EqualFunc(a.Addresses, b.Addresses, multiaddr.Multiaddr.Equal) ||
		!slices.EqualFunc(a.IPFSAddresses, b.IPFSAddresses, multiaddr.Multiaddr.Equal) {
		return false
	}
	b.Wall, b.Seq, b.FreeBytes, b.RepoBytes, b.Workload = a.Wall, a.Seq, a.FreeBytes, a.RepoBytes, a.Workload
	b.Addresses, b.IPFSAddresses = a.Addresses, a.IPFSAddresses
	return reflect.DeepEqual(&a, &b)
}

func sameWorkload(a, b *api.Workload) bool {
	if a == nil || b == nil {
		return a == b
	}
	rest := *b
	rest.Uptime, rest.Total.BytesIn, rest.Total.BytesOut = a.Uptime, a.Total.BytesIn, a.Total.BytesOut
	// Rates are computed from these totals, so a tolerance that grows with them would hide traffic.
	return rest == *a && distance(a.Total.BytesIn, b.Total.BytesIn)+distance(a.Total.BytesOut, b.Total.BytesOut) <= byteTolerance
}

// near reports whether two byte counts are equal within the tolerance. Only zero is near zero.
func near(a, b uint64) bool {
	return (a == 0) == (b == 0) && distance(a, b) <= max(byteTolerance, a/byteToleranceParts)
}

func distance(a, b uint64) uint64 { return max(a, b) - min(a, b) }

// storeDigest updates the cached view of the leader unless this peer now leads. The view is dated
// from the request, because the reply may have been delayed.
func (m *Monitor) storeDigest(digest api.Digest, sent time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.leading || sent.Before(m.digestAt) {
		return
	}
	var changed bool
	switch {
	case digest.Since == 0:
		changed = !slices.EqualFunc(m.digest, digest.Peers, func(a, b api.PeerView) bool {
			return a.Report.Peer == b.Report.Peer && sameHealth(&a, &b)
		})
		m.digest, m.version = digest.Peers, digest.Version
	case digest.Version.Epoch != m.version.Epoch:
		return // the view to which these changes apply was replaced meanwhile
	default:
		changed = m.merge(digest.Peers, sent.Sub(m.digestAt))
		if digest.Since <= m.version.Revision { // otherwise replies crossed, and the next one fills the gap
			m.version = digest.Version
		}
	}
	m.digestAt = sent
	m.storeShutdowns(digest, sent)
	m.applyVerdicts()
	if changed {
		m.signalChange()
	}
}

// merge advances the cached view by elapsed and applies the changes. It reports whether a peer is
// new or has another state. The caller holds m.mu.
func (m *Monitor) merge(changes []api.PeerView, elapsed time.Duration) (changed bool) {
	for i := range m.digest {
		if view := &m.digest[i]; m.overdue(view) {
			view.Silent += elapsed
		} else { // it has kept reporting the same, or it would be among the changes
			view.Report.Wall = view.Report.Wall.Add(elapsed)
		}
	}
	for _, view := range changes {
		i, known := m.findInDigest(view.Report.Peer)
		changed = changed || !known || !sameHealth(&m.digest[i], &view)
		if known {
			m.digest[i] = view
		} else {
			m.digest = slices.Insert(m.digest, i, view)
		}
	}
	return changed
}

// findInDigest returns the position of a peer in the cached view. The caller holds m.mu.
func (m *Monitor) findInDigest(id peer.ID) (position int, found bool) {
	return slices.BinarySearchFunc(m.digest, id, func(view api.PeerView, id peer.ID) int {
		return strings.Compare(string(view.Report.Peer), string(id))
	})
}

package monitor

import "github.com/holdfast-ipfs/holdfast/api"

// stableReports is for how many reports a peer must have been up for an outage not to count as flapping.
const stableReports = 5

// recovering reports, after a successful report, whether the next one should follow early because the
// leader needs it to mark this peer as up. A flapping peer waits the full interval. Only Run calls it.
func (m *Monitor) recovering() bool {
	if own, _ := m.Lookup(m.cfg.Self); own.State == api.PeerUp {
		m.upReports++
		return false
	}
	stable := m.upReports >= stableReports
	m.upReports = 0
	return stable
}

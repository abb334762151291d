package monitor

import (
	"maps"

	"github.com/holdfast-ipfs/holdfast/api"
)

// deliveredSettings are this peer's settings as the leader of a view's epoch has them. Reports omit
// them until either changes, so they cost an idle cluster no traffic.
type deliveredSettings struct {
	epoch  uint64
	values map[string]string
}

// receivedSettings are the settings of one process of a peer, on the leader.
type receivedSettings struct {
	process uint64
	values  map[string]string
}

// omitDelivered removes the settings from a report if the leader has them.
func (m *Monitor) omitDelivered(report *api.PeerReport) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.delivered.epoch == m.version.Epoch && maps.Equal(m.delivered.values, report.Settings) {
		report.Settings = nil
	} else {
		m.delivered = deliveredSettings{} // the leader may take the report although its reply is lost
	}
}

func (m *Monitor) markDelivered(values map[string]string, epoch uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if values != nil {
		m.delivered = deliveredSettings{epoch, values}
	}
}

// takeSettings moves the settings out of a report, so that digests do not repeat them.
func (s *peerStatus) takeSettings(report *api.PeerReport) {
	if report.Settings != nil {
		s.settings, report.Settings = receivedSettings{report.Process, report.Settings}, nil
	}
}

// EachSettings calls visit with the name and the reported settings of each peer that is not down. Only the
// leader has them. visit must not call the monitor or change the map.
func (m *Monitor) EachSettings(visit func(name string, leads bool, values map[string]string)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.sorted {
		report := &s.view.Report
		if s.view.State != api.PeerDown && s.settings.values != nil && s.settings.process == report.Process {
			visit(report.Name, report.Peer == m.cfg.Self, s.settings.values)
		}
	}
}

package overview

import (
	"context"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts/catalog"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// zones returns the leader's report on the loss of each zone, if it has answered.
func (s *snapshot) zones() []api.ZoneLoss {
	if s.Repair == nil {
		return nil
	}
	return s.Repair.Zones
}

// uncountedZones keeps a health check from passing before the leader knows what a peer's outage has left in one
// zone. Like other alerts that need a scan, it waits for a limited time.
func (s *snapshot) uncountedZones(found probes) []api.HealthProblem {
	changed := slices.ContainsFunc(s.Peers, func(p api.PeerOverview) bool { return s.Time.Sub(p.Since).Abs() < catalog.ScanDelay })
	if zones := s.zones(); found.answers == nil || !changed || len(zones) == 0 || zones[0].UnreadablePins != nil {
		return nil
	}
	return []api.HealthProblem{{Name: api.AlertSpread, Status: api.HealthUnknown, Summary: "the leader is counting the pins that depend on one zone",
		Message: "a peer has changed its state since the last count", Remedy: "Check again in a few seconds."}}
}

// peerStates identifies the leader and the peers that are up and not sick.
func (d Deps) peerStates() string {
	var states strings.Builder
	leader, _ := d.Raft.Leader()
	states.WriteString(string(leader))
	for _, view := range d.View() {
		if view.State == api.PeerUp && view.Sick == nil {
			states.WriteString(string(view.Report.Peer))
		}
	}
	return states.String()
}

// OwnZones returns the report on the loss of each zone if this peer is the leader.
func (s *Service) OwnZones(ctx context.Context) ([]api.ZoneLoss, error) {
	if _, err := caller.Require(ctx); err != nil {
		return nil, err
	}
	if leader, known := s.deps.Raft.Leader(); !known || leader != s.deps.Self {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	if repair := s.repair.get(ctx); repair != nil && repair.Leader == s.deps.Self {
		return repair.Zones, nil
	}
	return nil, nil
}

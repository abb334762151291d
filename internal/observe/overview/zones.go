package overview

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// zones returns the leader's report on the loss of each zone, if it has answered.
func (s *snapshot) zones() []api.ZoneLoss {
	if s.Repair == nil {
		return nil
	}
	return s.Repair.Zones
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

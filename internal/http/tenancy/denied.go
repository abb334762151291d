package tenancy

import (
	"maps"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// failIfDenied shows the fetches of a denied pin without a copy as failed. Its holders keep trying, but the cluster
// would serve nothing of it, so a client must not wait.
func (s *Service) failIfDenied(info api.GlobalPinInfo) (api.GlobalPinInfo, error) {
	reports := copies.In(info)
	if reports.HasCopy() || reports.Fetching+reports.Waiting+reports.Failed == 0 {
		return info, nil
	}
	if denied, err := s.denied.Denies(info.Cid.Hash()); !denied {
		return info, err
	}
	info.PeerMap = maps.Clone(info.PeerMap)
	for _, holder := range reports.Holders() {
		if state := holder.State(); state == copies.Fetching || state == copies.Waiting || state == copies.Failed {
			holder.Status, holder.ErrorCode, holder.Reason = api.StatusPinError, api.CodeInvalid, api.ReasonDenied
			holder.Error = "the operator has denied this content; unpin it"
			info.PeerMap[holder.Peer] = holder.PinInfoShort
		}
	}
	return info, nil
}

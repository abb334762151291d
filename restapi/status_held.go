package restapi

import (
	"context"
	"errors"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// heldStatus is the status of a pin whose complete copies are shown as pinning, because it is not stored yet.
type heldStatus struct {
	api.GlobalPinInfo
	PeerMap map[string]heldReport `json:"peer_map"`
}

// heldReport decodes as the holder's own report; see api.PinInfoShort.UnmarshalJSON.
type heldReport struct {
	api.PinInfoShort
	Complete bool `json:"complete,omitempty"`
}

// endsWaitEarly reports whether IPFS Cluster's --wait would succeed on a status although the pin is not stored
// (INV-COPIES). That client counts the pinned holders up to the pin's minimum, and fails at any error.
func (s *server) endsWaitEarly(ctx context.Context, status api.GlobalPinInfo) (bool, error) {
	reports := copies.In(status)
	pinned := reports.Complete + reports.Unproven
	if pinned == 0 || reports.Complete == reports.Total() || reports.Failed+reports.Unreachable > 0 || status.Created.IsZero() {
		return false, nil
	}
	pin, err := s.service.Allocation(ctx, status.Cid)
	if errors.Is(err, api.ErrNotFound) {
		return false, nil
	}
	return err == nil && !pin.IsEverywhere() && pinned >= pin.ReplicationFactorMin && !copies.Of(pin, status).Stored(), err
}

func holdBack(status api.GlobalPinInfo) heldStatus {
	held := heldStatus{statusJSON(status), make(map[string]heldReport, len(status.PeerMap))}
	for id, report := range status.PeerMap {
		complete := report.Status == api.StatusPinned
		if complete {
			report.Status = api.StatusPinning
		}
		held.PeerMap[id] = heldReport{report, complete}
	}
	return held
}

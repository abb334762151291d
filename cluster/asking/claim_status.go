package asking

import "github.com/holdfast-ipfs/holdfast/api"

// StatusOfClaim returns info, the status of pin, as the peers would report it if claim were the pin's only one.
// info is not modified.
func (c *Statuses) StatusOfClaim(claim api.Claim, pin api.Pin, info api.GlobalPinInfo) api.GlobalPinInfo {
	own, reported := restrictionOf([]api.Claim{claim}, pin.Mode), info.PeerMap
	info.PeerMap = make(map[string]api.PinInfoShort, len(pin.Allocations))
	for member, short := range reported {
		if short.Status == api.StatusRemote {
			continue
		}
		if pin.Claimed {
			short = own.apply(short)
		}
		info.PeerMap[member] = short
	}
	return info
}

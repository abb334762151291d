package asking

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// restriction is what some of the claims on a CID ask for. The peers report on the placement record,
// which satisfies all claims; a restriction removes from their reports what is due to the others.
type restriction struct {
	since     time.Time // when the oldest claim was created
	limit     uint64    // the largest size that a claim accepts; 0 means no limit
	byQuota   bool      // limit comes from a quota, not from max-size
	rootOnly  bool      // the claims are direct, and the placement record is deeper
	rootBytes uint64    // the size of the root block, if rootOnly and known
}

// restrictionOf returns the restriction of claims, oldest first, on a pin that is placed in the given mode.
func restrictionOf(claims []api.Claim, placed api.PinMode) restriction {
	r := restriction{since: claims[0].Created, rootOnly: placed != api.ModeDirect}
	for i, claim := range claims {
		limit, byQuota := sizeLimit(claim)
		if i == 0 || r.limit != 0 && (limit == 0 || limit > r.limit) {
			r.limit, r.byQuota = limit, byQuota
		}
		r.rootOnly = r.rootOnly && claim.Options.Mode == api.ModeDirect
		if !claim.Pending {
			r.rootBytes = claim.Bytes
		}
	}
	return r
}

// sizeLimit returns the size above which a claim fails, or 0. A claim that is already charged has none.
func sizeLimit(claim api.Claim) (limit uint64, byQuota bool) {
	limit = uint64(claim.Options.MaxSize)
	switch {
	case !claim.Pending && claim.Bytes > 0:
		return 0, false
	case claim.Pending && claim.Limit > 0 && (limit == 0 || claim.Limit < limit):
		return claim.Limit, true
	}
	return limit, false
}

// apply returns a peer's status as it concerns the claims.
func (r restriction) apply(short api.PinInfoShort) api.PinInfoShort {
	if short.Timestamp.Before(r.since) {
		short.Timestamp = r.since
	}
	if short.LastBlockAt != nil && short.LastBlockAt.Before(r.since) {
		short.LastBlockAt = nil
	}
	if r.rootOnly && short.Blocks > 0 {
		short.Blocks, short.Bytes = 1, r.rootBytes
	}
	// The peer's message names the limit of the placement record, which may be that of another claim.
	overPlaced := short.Reason == api.ReasonTooLarge && strings.Contains(short.Error, "max-size")
	switch {
	case overPlaced && (r.limit == 0 || r.rootOnly): // the peer has yet to try with these claims
		short.Status, short.Error, short.ErrorCode, short.Reason = api.StatusPinQueued, "", "", ""
	case overPlaced, r.limit > 0 && short.Bytes > r.limit:
		short.Status, short.ErrorCode, short.Reason = api.StatusPinError, api.CodeTooLarge, api.ReasonTooLarge
		if !overPlaced { // the fetch went on for another claim
			short.Blocks, short.Bytes, short.LastBlockAt = 0, 0, nil
		}
		short.Error = fmt.Sprintf("pin exceeds its max-size of %s", api.Bytes(r.limit))
		if r.byQuota {
			short.Error = fmt.Sprintf("pin exceeds the %s that the namespace's quota has left; "+
				"it resumes if other pins are removed or the quota is raised", api.Bytes(r.limit))
		}
	}
	return short
}

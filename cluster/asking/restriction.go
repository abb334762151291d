package asking

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/serverpath"
	"github.com/holdfast-ipfs/holdfast/internal/version/oldtext"
)

// restriction holds the limits of some of the claims (pin requests) on a CID. Peers report on one
// shared pin that satisfies all claims; a restriction hides from their reports what other claims caused.
type restriction struct {
	since   time.Time   // when the oldest claim was created
	limit   uint64      // the largest size in bytes that a claim accepts; 0 means no limit
	byQuota bool        // limit comes from a quota, not from max-size
	mode    api.PinMode // the deepest mode of the claims
	shallow bool        // the shared pin is deeper than that
	tenant  bool        // the claims are a customer's
	pending []string    // the recursive claims by Claim.Ref, unless one of them is charged
	mayFail bool        // the quota may yet refuse each claim of that mode
}

// restrictionOf combines the limits of claims, sorted oldest first. placed is the mode of the shared pin.
func restrictionOf(claims []api.Claim, placed api.PinMode) restriction {
	r := restriction{since: claims[0].Created, mode: api.ModeDirect, tenant: claims[0].Namespace != api.DefaultNamespace, mayFail: true}
	for _, claim := range claims {
		if !r.mode.Covers(claim.Options.Mode) {
			r.mode = claim.Options.Mode
		}
	}
	first, charged := true, false
	for _, claim := range claims {
		if !claim.Options.Mode.Covers(r.mode) {
			continue // it does not keep the deeper blocks
		}
		if limit, byQuota := sizeLimit(claim); first || r.limit != 0 && (limit == 0 || limit > r.limit) {
			r.limit, r.byQuota, first = limit, byQuota, false
		}
		r.mayFail = r.mayFail && claim.AwaitsQuota()
		if charged = charged || !claim.Pending; charged {
			r.pending = nil
		} else if r.mode.Covers(api.ModeRecursive) {
			r.pending = append(r.pending, claim.Ref())
		}
	}
	r.shallow = !r.mode.Covers(placed)
	return r
}

// sizeLimit returns the size in bytes above which a claim (pin request) fails, or 0 for no limit,
// as when its size already counts toward the namespace's quota.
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

// apply returns the status that a peer would report if the CID had only the restriction's claims.
func (r restriction) apply(short api.PinInfoShort) api.PinInfoShort {
	if short.Timestamp.Before(r.since) {
		short.Timestamp = r.since
	}
	if short.LastBlockAt != nil && short.LastBlockAt.Before(r.since) {
		short.LastBlockAt = nil
	}
	if r.shallow {
		short = short.AtDepth(r.mode)
		short.Shards = 0
	}
	// The peer's message names the shared pin's size limit, which may come from another claim.
	overPlaced := oldtext.Limit(short) == api.LimitOfPin
	completed := func(ref string) bool { return slices.Contains(short.CompletedFor, ref) }
	switch {
	case short.Status == api.StatusPinned && !r.mayFail && slices.ContainsFunc(r.pending, completed): // the holder keeps it under any limit
	case overPlaced && (r.limit == 0 || r.shallow): // the peer has not yet retried with these claims' limit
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
	case short.Status == api.StatusPinned && (r.mayFail || short.Shared && len(r.pending) > 0):
		short.Status = api.StatusPinning // the limit may be lowered, and the holder would then drop it
	}
	if r.tenant {
		short.Error = serverpath.Filter{}.Hide(short.Error)
	}
	return short
}

package state

import (
	"bytes"
	"math/bits"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// usage returns what a change subtracts from and adds to the counters of its namespace.
func (c claimChange) usage(version uint32) (removed, added api.NamespaceUsage) {
	return usageOf(c.old, c.oldExcess, version), usageOf(c.next, c.nextExcess, version)
}

// usageOf returns what a claim, which may be nil, and the excess on its CID add to the counters of its namespace.
func usageOf(claim *statepb.Claim, excess uint64, version uint32) (usage api.NamespaceUsage) {
	usage.Bytes = layout.OwnCharge(claim, version) + excess
	if claim != nil {
		usage.Pins = 1
	}
	if claim.GetPending() {
		usage.Pending = 1
	}
	return usage
}

// checkQuota returns the reason why a namespace cannot accept its part of the changes, or nil. Only
// growth is refused, so a namespace that is over its quota can still update and remove claims.
func (t *tx) checkQuota(name string, changes []claimChange, noQuota bool) *api.Error {
	now := t.namespaces.get(name)
	if now == nil {
		return nil // the default namespace has no quota
	}
	next := api.NamespaceUsage{Pins: now.Claims, Pending: now.Pending, Bytes: now.Bytes}
	fetches := false // a claim becomes pending, so content of unknown size will be fetched
	for _, change := range changes {
		if trash.Owner(string(change.claim().Namespace)) != name {
			continue
		}
		removed, added := change.usage(t.version())
		if layout.InTrash(change.claim()) {
			removed.Pins, added.Pins = 0, 0
		}
		total, overflow := bits.Add64(next.Bytes-removed.Bytes, added.Bytes, 0)
		if overflow != 0 {
			return api.Errorf(api.CodeInvalid, "namespace %s cannot count %d more bytes", name, added.Bytes)
		}
		next.Pins += added.Pins - removed.Pins
		next.Pending += added.Pending - removed.Pending
		next.Bytes = total
		fetches = fetches || added.Pending > removed.Pending
	}
	switch held := t.namespaces.get(trash.Of(name)); {
	case noQuota:
	case exceeds(now.Claims, next.Pins, now.MaxPins):
		return api.Errorf(api.CodeOverQuota, "namespace %s has %d pins, and its quota is %d; unpin some, or ask for a higher max-pins",
			name, now.Claims, now.MaxPins)
	case exceeds(now.Pending, next.Pending, now.MaxPending):
		return api.Errorf(api.CodeOverQuota, "namespace %s has %d unfinished pins, and its quota is %d; "+
			"wait for them or unpin them, or ask for a higher max-pending%s", name, now.Pending, now.MaxPending, trashHint(held.GetPending()))
	case exceeds(now.Bytes, next.Bytes, now.MaxBytes):
		return api.Errorf(api.CodeOverQuota, "namespace %s uses %d of its quota of %d bytes, and this pin needs %d more; "+
			"unpin some content, or ask for a higher max-bytes%s", name, now.Bytes, now.MaxBytes, next.Bytes-now.Bytes, trashHint(held.GetBytes()))
	case fetches && now.MaxBytes > 0 && min(now.Bytes, next.Bytes) >= now.MaxBytes:
		return api.Errorf(api.CodeOverQuota, "namespace %s uses %d of its quota of %d bytes; unpin some content, or ask for a higher max-bytes%s",
			name, now.Bytes, now.MaxBytes, trashHint(held.GetBytes()))
	case held.GetClaims() > 0:
		return t.checkTrashQuota(name, changes)
	}
	return nil
}

// exceeds reports whether a counter grows beyond a limit. A limit of 0 means none.
func exceeds(now, next, limit uint64) bool { return limit > 0 && next > now && next > limit }

// countClaim updates the claim and byte counters of the named namespace for a changed claim
// (INV-USAGE). at is the time of the change in Unix seconds.
func (t *tx) countClaim(name string, change claimChange, at int64) error {
	removed, added := change.usage(t.version())
	t.meta.Claims += added.Pins - removed.Pins
	inTrash, name := trash.Is(name), trash.Owner(name)
	before := t.quotasOf(name)
	if inTrash {
		t.countTrashed(name, change)
		removed.Pins, added.Pins = 0, 0
	}
	namespace := t.namespaces.edit(name)
	if namespace == nil {
		t.meta.DefaultClaims += added.Pins - removed.Pins
		return nil
	}
	if err := t.addUsage(name, accrue(namespace, at)); err != nil {
		return err
	}
	namespace.Claims += added.Pins - removed.Pins
	namespace.Pending += added.Pending - removed.Pending
	namespace.Bytes += added.Bytes - removed.Bytes
	if !change.moves {
		t.quotasChanged(name, before, t.quotasOf(name), at)
	}
	return nil
}

// countCIDs updates the number of distinct CIDs of the namespaces whose claims change.
func (t *tx) countCIDs(plan claimPlan) {
	for i, change := range plan.changes {
		name := change.claim().Namespace
		own := func(claim *statepb.Claim) bool { return bytes.Equal(claim.Namespace, name) }
		counted := slices.ContainsFunc(plan.changes[:i], func(earlier claimChange) bool { return own(earlier.claim()) })
		namespace := t.namespaces.edit(string(name))
		if counted || namespace == nil {
			continue
		}
		if slices.ContainsFunc(plan.before, own) {
			namespace.Cids--
		}
		if slices.ContainsFunc(plan.after, own) {
			namespace.Cids++
		}
	}
}

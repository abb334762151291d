package state

import (
	"cmp"
	"errors"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// editTrash returns the record of a namespace's trash for changing, and creates it on first use. It has the
// retention and the counters of the entries.
func (n *namespaceTable) editTrash(owner string) *statepb.Namespace {
	if n.get(trash.Of(owner)) == nil {
		n.set(trash.Of(owner), &statepb.Namespace{})
	}
	return n.edit(trash.Of(owner))
}

// describe returns a namespace in its API form, given a function that returns the stored records.
func describe(name string, stored func(string) *statepb.Namespace) api.Namespace {
	out := api.Namespace{Name: name}
	if name == api.DefaultNamespace {
		out = defaultNamespace()
	} else if record := stored(name); record != nil {
		out = layout.NamespaceFromProto(name, record)
	}
	settings := stored(erasureRecord(name))
	out.Erasure, out.ErasureMinSize = api.Erasure(settings.GetErasure()), settings.GetErasureMinSize()
	out.ErasureAllowed = string(settings.GetErasureAllowed())
	out.Trash = layout.TrashFromProto(stored(trash.Of(name)))
	return out
}

// suitsDefault reports whether op changes only settings that the default namespace has: the trash and the erasure code.
func suitsDefault(op *statepb.PutNamespaceOp) bool {
	return (op.TrashSeconds != nil || setsErasure(op)) && op.MayUpdate && len(op.Days) == 0 && op.Created == nil && op.UnpinGuard == nil &&
		cmp.Or(op.MaxBytes, op.MaxPins, op.MaxPending) == nil && cmp.Or(op.MaxRate, op.MaxReplication) == nil
}

// putTrash stores the retention that op has, if any.
func (t *tx) putTrash(op *statepb.PutNamespaceOp) {
	if op.TrashSeconds != nil {
		t.namespaces.editTrash(string(op.Name)).TrashSeconds = *op.TrashSeconds
	}
}

// validateTrashed checks that the claims in a trash, and no others, have the form of entries.
func validateTrashed(claim *statepb.Claim, version uint32) error {
	mayBePending := version >= api.PendingTrashSince && string(claim.Namespace) != trash.Of(api.DefaultNamespace)
	switch inTrash := layout.InTrash(claim); {
	case inTrash != trash.Is(string(claim.Namespace)):
		return errors.New("it must have an earlier state if and only if it is in a trash")
	case inTrash && (claim.Pending && !mayBePending || len(claim.ReplacedBy) > 0 || claim.Options.ExpireAt == nil || layout.IsNameKey(claim.Key)):
		return errors.New("an entry of a trash must expire, and cannot be pending, replaced or that of a name")
	}
	return nil
}

// movesToTrash reports whether op is an unpin that leaves entries in a trash.
func movesToTrash(op *statepb.ClaimOp) bool {
	return len(op.Put) > 0 && len(op.Delete) > 0 && layout.InTrash(op.Put[len(op.Put)-1])
}

// movesClaims reports whether a command replaces claims by entries of the trash, or the reverse.
func movesClaims(op *statepb.ClaimOp, changes []claimChange) bool {
	return len(op.Put) > 0 && len(op.Delete) > 0 &&
		slices.ContainsFunc(changes, func(change claimChange) bool { return layout.InTrash(change.claim()) })
}

// countTrashed updates the counters of a trash for a changed entry. Its owner also counts its bytes, and whether it is pending.
// The excess of names is counted by the owner alone.
func (t *tx) countTrashed(owner string, change claimChange) {
	removed, added := usageOf(change.old, 0, t.version()), usageOf(change.next, 0, t.version())
	record := t.namespaces.editTrash(owner)
	record.Claims += added.Pins - removed.Pins
	record.Pending += added.Pending - removed.Pending
	record.Bytes += added.Bytes - removed.Bytes
}

// checkTrashQuota returns why a namespace with entries in its trash cannot accept its part of the changes, or nil.
// The entries count toward the quota. A claim that leaves the trash adds nothing to that sum, so it must
// also fit beside the other claims: the quota may have been lowered.
func (t *tx) checkTrashQuota(name string, changes []claimChange) *api.Error {
	now, held := t.namespaces.get(name), t.namespaces.get(trash.Of(name))
	live := api.NamespaceUsage{Pins: now.Claims, Bytes: now.Bytes - held.Bytes}
	total := api.NamespaceUsage{Pins: now.Claims + held.Claims, Bytes: now.Bytes}
	nextLive, nextTotal := live, total
	for _, change := range changes {
		removed, added := change.usage(t.version())
		pins, bytes := added.Pins-removed.Pins, added.Bytes-removed.Bytes
		switch string(change.claim().Namespace) {
		case name:
			// The target of a name is no part of live while an entry pays for it, so more may go than was counted.
			freed := removed.Bytes - min(removed.Bytes, added.Bytes)
			nextLive.Pins, nextLive.Bytes = nextLive.Pins+pins, max(nextLive.Bytes, freed)+bytes
			fallthrough
		case trash.Of(name):
			nextTotal.Pins, nextTotal.Bytes = nextTotal.Pins+pins, nextTotal.Bytes+bytes
		}
	}
	switch {
	case exceeds(live.Bytes, nextLive.Bytes, now.MaxBytes):
		return api.Errorf(api.CodeOverQuota, "the pins of namespace %s use %d of its quota of %d bytes, and this one needs %d more; "+
			"unpin and purge some content, or ask for a higher max-bytes", name, live.Bytes, now.MaxBytes, nextLive.Bytes-live.Bytes)
	case exceeds(total.Pins, nextTotal.Pins, now.MaxPins):
		return api.Errorf(api.CodeOverQuota, "namespace %s has %d pins and %d in its trash, and its quota is %d; "+
			"use 'cluster-ctl trash purge', or ask for a higher max-pins", name, live.Pins, held.Claims, now.MaxPins)
	}
	return nil
}

// trashHint is the part of a quota error that points to the trash, given its share of the usage, or "".
func trashHint(share uint64) string {
	if share == 0 {
		return ""
	}
	return "; unpinned content counts until it leaves the trash, see 'cluster-ctl trash ls'"
}

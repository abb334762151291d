package state

import (
	"maps"
	"slices"
	"strings"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// sharesCIDs reports whether a metered namespace may pay for several claims on some CID.
func (t *tx) sharesCIDs(name string) bool {
	namespace := t.namespaces.get(name)
	if namespace == nil || trash.Is(name) {
		return false
	}
	return namespace.Claims > namespace.Cids || t.namespaces.get(trash.Of(name)).GetClaims() > 0
}

// currentClaims returns the claim records on c as earlier commands of the entry left them.
func (t *tx) currentClaims(c cid.Cid) ([]*statepb.Claim, error) {
	s := t.pins.find(c)
	pin, err := t.pins.stored(s)
	if err != nil {
		return nil, err
	}
	return t.claimsOn(s, pin)
}

// resize returns the change of a stored claim on c to next, which has another size.
func (t *tx) resize(c cid.Cid, old, next *statepb.Claim) (_ claimChange, err error) {
	claims := []*statepb.Claim{old}
	if t.version() >= layout.NameChargeSince && t.sharesCIDs(string(old.Namespace)) {
		if claims, err = t.currentClaims(c); err != nil {
			return claimChange{}, err
		}
	}
	change, _ := claimChange{old: old, next: next}.applyTo(claims, t.version())
	return change, nil
}

// discountNames converts the namespaces' byte counters from an earlier command version to the present one. The time
// since a namespace's last change is billed at the lower figure.
func (t *tx) discountNames(earlier uint32) error {
	names := slices.AppendSeq(slices.Collect(maps.Keys(t.namespaces.stored)), maps.Keys(t.namespaces.changed))
	slices.Sort(names) // the order of the events
	for _, name := range slices.Compact(names) {
		if !t.sharesCIDs(name) {
			continue
		}
		discount, err := t.discountOf(name, earlier)
		if err != nil {
			return err
		}
		if discount > 0 {
			namespace := t.namespaces.edit(name)
			before := t.quotasOf(name)
			namespace.Bytes -= discount
			t.quotasChanged(name, before, t.quotasOf(name), namespace.AccruedAt)
		}
	}
	return nil
}

// discountOf returns how much less the present command version charges a namespace than an earlier one.
func (t *tx) discountOf(namespace string, earlier uint32) (discount uint64, err error) {
	targets, err := t.nameTargets(namespace)
	if err != nil {
		return 0, err
	}
	for c := range targets {
		claims, err := t.currentClaims(c)
		if err != nil {
			return 0, err
		}
		discount += layout.Charge(claims, namespace, earlier) - layout.Charge(claims, namespace, t.version())
	}
	return discount, nil
}

// nameTargets returns the CIDs on which the names and follows of a namespace have claims, or had them before this entry.
func (t *tx) nameTargets(namespace string) (map[cid.Cid]bool, error) {
	targets, prefix := map[cid.Cid]bool{}, layout.Scope(layout.PrefixClaim, namespace)
	add := func(key, _ []byte) error {
		c, ref, err := layout.ParseClaimKey(key)
		if layout.IsTargetKey([]byte(ref.Key), t.version()) {
			targets[c] = true
		}
		return err
	}
	for key := range t.records.written {
		if strings.HasPrefix(key, string(prefix)) {
			if err := add([]byte(key), nil); err != nil {
				return nil, err
			}
		}
	}
	return targets, layout.Scan(t.g.db, prefix, add)
}

package claims

import (
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/held"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state"
)

// ActionEvicted is the audit action, and the reason in the event, with which the leader removes the earlier target
// of a name, or a retired version in a trash, for lack of room.
const ActionEvicted = "evicted"

// MayBeExempt reports whether only the cluster holds on to a complete claim. An exemption ends when that does.
func MayBeExempt(claim api.Claim) bool {
	return !claim.Pending && (held.IsEarlierTarget(claim) || claim.ReplacedBy.Defined() || trash.IsRetired(claim))
}

// Replaced returns the replaced claims by their namespace.
func Replaced(pinset *state.Pinset) (map[string][]api.Claim, error) {
	replaced := map[string][]api.Claim{}
	if !pinset.HasClaims() {
		return replaced, nil
	}
	for claim, err := range pinset.ReplacedClaims() {
		if err != nil {
			return nil, err
		}
		replaced[claim.Namespace] = append(replaced[claim.Namespace], claim)
	}
	return replaced, nil
}

// withExemptions returns the claims to store for a change, with their Exempt. An entry of a trash is exempt as far as
// the claim with its ID pays, so the result begins with the entries that the change affects in that way.
func (s Set) withExemptions(put, remove []api.Claim) []api.Claim {
	if len(s.Claims) == 0 && len(put) == 1 && put[0].Exempt == 0 {
		return put
	}
	for i := range put {
		if claim := &put[i]; MayBeExempt(*claim) {
			if old, _ := s.Find(claim.Namespace, claim.ID.Key); claim.Exempt > 0 || old.Exempt > 0 {
				claim.Exempt = claim.Bytes
			}
		} else {
			claim.Exempt = 0
		}
	}
	inTrash := func(claim api.Claim) bool { return claim.Trashed != nil }
	if !slices.ContainsFunc(s.Claims, inTrash) && !slices.ContainsFunc(put, inTrash) {
		return put
	}
	next, changed := Set{Claims: s.after(put, remove)}, slices.Concat(put, remove)
	var affected []api.Claim
	for _, entry := range next.Claims {
		owner := trash.Owner(entry.Namespace)
		if !inTrash(entry) || entry.Pending || owner == api.DefaultNamespace || MayBeExempt(entry) && entry.Exempt == entry.Bytes {
			continue
		}
		payer, _ := next.Find(owner, entry.ID.Key)
		was := entry.Exempt
		entry.Exempt = min(entry.Bytes, payer.Bytes-payer.Exempt)
		if i := indexOf(put, entry.Namespace, entry.ID.Key); i >= 0 {
			put[i].Exempt = entry.Exempt
		} else if entry.Exempt != was && indexOf(changed, owner, entry.ID.Key) >= 0 {
			affected = append(affected, entry)
		}
	}
	return append(affected, put...)
}

func indexOf(all []api.Claim, namespace, key string) int {
	return slices.IndexFunc(all, func(claim api.Claim) bool { return claim.Namespace == namespace && claim.ID.Key == key })
}

package claims

import (
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// orbitDBMetadataKey is how internal/apps/orbitdb marks the pin of an index.
const orbitDBMetadataKey = "holdfast-orbitdb"

// Restorable reports whether a user made claim and so may want it back. The claims of follows, names and
// published pinsets have keys of their own. replaced means that a newer version takes its place.
func Restorable(claim api.Claim, replaced bool) bool {
	switch pin := (api.Pin{Cid: claim.ID.Cid, PinOptions: claim.Options}); {
	case claim.ID.Key != "" && !claim.ID.IsRequest(), pin.IsFiles():
		return false
	case replaced: // a later index of a database has all its entries
		return pin.Metadata[orbitDBMetadataKey] == ""
	}
	return true
}

// Covers reports whether claim keeps all that an entry of a trash does, for at least as long, and would go to the
// trash itself wherever the entry's claim would.
func Covers(claim, entry api.Claim) bool {
	return trash.Keeps(claim, entry) && Restorable(claim, false) && (Restorable(claim, true) || !Restorable(entry, true))
}

// KeptBySuccessor reports whether claim was replaced by one on the same CID that covers it until a time. That one
// may be in the trash by now.
func (s Set) KeptBySuccessor(claim api.Claim, until time.Time) bool {
	next, exists := s.Find(claim.Namespace, claim.ReplacedBy.Key)
	if !exists {
		next, exists = s.Find(trash.Of(claim.Namespace), claim.ReplacedBy.Key)
	}
	return exists && next.ID == claim.ReplacedBy && Covers(trash.Original(next), trash.Hide(claim, until, until, ""))
}

// Superseded returns the entry of the trash that claim makes needless, and the set without it. ok is false if
// there is none.
func (s Set) Superseded(claim api.Claim) (entry api.Claim, rest Set, ok bool) {
	entry, ok = s.Find(trash.Of(claim.Namespace), claim.ID.Key)
	if !ok || entry.Options.Mode != claim.Options.Mode || !Covers(claim, entry) {
		return api.Claim{}, s, false
	}
	s.Claims = slices.DeleteFunc(slices.Clone(s.Claims), func(other api.Claim) bool { return refOf(other) == refOf(entry) })
	return entry, s, true
}

// Merged returns a new entry of a trash, combined with the one that it replaces, if any.
func (s Set) Merged(entry api.Claim) api.Claim {
	if old, exists := s.Find(entry.Namespace, entry.ID.Key); exists {
		return trash.Merge(old, entry)
	}
	return entry
}

// Crowded returns the entries of a tenant's trash that must go so that, with put, it has at most
// api.MaxClaimsPerCid requests for the CID: the oldest ones whose content another keeps, and then the oldest.
func (s Set) Crowded(put []api.Claim) (evicted []api.Claim) {
	if len(put) == 0 || put[0].Namespace == trash.Of(api.DefaultNamespace) {
		return nil
	}
	requests := slices.DeleteFunc(inNamespace(s.after(put, nil), put[0].Namespace), func(entry api.Claim) bool { return entry.ID.Key == "" })
	stored := func(entry api.Claim) bool {
		return !slices.ContainsFunc(put, func(other api.Claim) bool { return other.ID == entry.ID })
	}
	redundant := func(entry api.Claim) bool {
		return stored(entry) && slices.ContainsFunc(requests, func(other api.Claim) bool {
			return other.ID != entry.ID && trash.Keeps(other, entry) && (entry.Pending || !other.Pending)
		})
	}
	for _, mayGo := range []func(api.Claim) bool{redundant, stored} {
		for i := 0; i < len(requests) && len(requests) > api.MaxClaimsPerCid; {
			if !mayGo(requests[i]) {
				i++
				continue
			}
			evicted = append(evicted, requests[i])
			requests = slices.Delete(requests, i, i+1)
		}
	}
	return evicted
}
